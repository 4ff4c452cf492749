import Determinism
import GuardProtocol
import NetworkTypes

extension GuardPolicy {
  /// Runs the timers that are due.
  func tick() throws(AddressReleaseError) -> [GuardReply] {
    let replies = try advancePhase()
    return replies + (try checkRules())
  }

  /// Periodically restores missing nftables rules. A failure is reported to kvnode, so that this
  /// host is not considered ready to take over the address.
  private func checkRules() throws(AddressReleaseError) -> [GuardReply] {
    guard let client, kernel.now() >= client.nextRulesCheck else { return [] }
    self.client?.nextRulesCheck = kernel.now() + Limits.rulesCheck
    do throws(HostNetworkError) {
      for entry in client.hello.addresses { try kernel.restoreRules(of: entry) }
    } catch {
      return try lose(.deleted) + [.unusable(error.description)]
    }
    return []
  }

  private func advancePhase() throws(AddressReleaseError) -> [GuardReply] {
    guard let client else { return [] }
    let now = kernel.now()
    switch client.phase {
    case .free: return detect(at: now)
    case .probing: return try completeClaim(at: now)
    case .holding(let holding):
      guard now < holding.until else { return try lose(.expired) }
      sendTickleBatch(holding)
      if now >= holding.probeAt {
        for entry in client.hello.addresses { kernel.probe(entry) }
        updateLease { $0.probeAt = now + Limits.conflictProbePeriod }
      }
      return now >= holding.announceAt ? announceOnSchedule(at: now) : []
    }
  }

  private func detect(at now: Instant) -> [GuardReply] {
    guard let client, let (left, next) = client.detection, now >= next else { return [] }
    // If the link has no carrier, unanswered probes do not prove that the address is unused.
    let hasCarrier = client.hello.addresses.allSatisfy { kernel.hasCarrier($0) }
    guard left > 0 || !hasCarrier else {
      self.client?.detection = nil
      return [.detected(nil)]
    }
    if hasCarrier { for entry in client.hello.addresses { kernel.probe(entry) } }
    let wait = left == 1 ? Limits.detectionSilence : Limits.detectionInterval
    self.client?.detection = (hasCarrier ? left - 1 : Limits.detectionProbes, now + wait)
    return []
  }

  /// Sends the next batch of tickle ACKs (TCP ACKs that make the previous holder's clients notice
  /// their dead connections). Sending them all at once could delay a lease renewal.
  private func sendTickleBatch(_ holding: ActiveAddressLease) {
    let batch = holding.pendingTickles.prefix(Limits.ticklesPerIteration)
    guard !batch.isEmpty else { return }
    kernel.tickle(Array(batch))
    updateLease { $0.pendingTickles.removeFirst(batch.count) }
  }

  func handle(_ event: HostNetworkEvent) throws(AddressReleaseError) -> [GuardReply] {
    guard let client else { return [] }
    switch event {
    case .carrierLost(let interface):
      guard client.hello.addresses.contains(where: { $0.interface == interface }) else { return [] }
      return try lose(.carrier) + [.carrier(false)]
    case .carrierRestored(let interface):
      guard client.hello.addresses.contains(where: { $0.interface == interface }) else { return [] }
      let allLinksUp = client.hello.addresses.allSatisfy { kernel.hasCarrier($0) }
      return announce() + (allLinksUp ? [.carrier(true)] : [])
    case .interfaceGone(let interface):
      guard client.hello.addresses.contains(where: { $0.interface == interface }) else { return [] }
      return try lose(.carrier) + [.unusable("the interface \(interface) no longer exists")]
    case .addressRemoved(let address):
      guard let entry = client.hello.addresses.first(where: { $0.address == address }) else {
        return []
      }
      return try reassert(entry)
    case .claimed(let address, let otherHost):
      guard client.hello.addresses.contains(where: { $0.address == address }) else { return [] }
      return handleConflict(otherHost, on: address)
    }
  }

  /// Announces the addresses on the network immediately, without changing the schedule of regular
  /// announcements.
  func announce() -> [GuardReply] {
    guard let client, let holding else { return [] }
    for entry in client.hello.addresses { kernel.announce(entry) }
    return [.announced(holding.term, at: kernel.now())]
  }

  func announceOnSchedule(at now: Instant) -> [GuardReply] {
    let replies = announce()
    updateLease { holding in
      holding.announced += 1
      // Announcement times are measured from when the addresses were acquired, not from the
      // previous announcement, so that one late announcement does not delay the rest.
      holding.announceAt =
        Limits.announcements.indices.contains(holding.announced)
        ? holding.since + Limits.announcements[holding.announced]
        : now + Limits.announcementPeriod
    }
    return replies
  }

  private func reassert(_ entry: GuardHello.InterfaceAddress) throws(AddressReleaseError)
    -> [GuardReply]
  {
    guard let holding else { return [] }
    guard kernel.now() < holding.until else { return try lose(.expired) }
    guard holding.reassertions < Limits.reassertions else { return try lose(.deleted) }
    updateLease { $0.reassertions += 1 }
    do throws(HostNetworkError) {
      try kernel.addOrRenew(entry)
    } catch {
      return try lose(.deleted) + [.unusable(error.description)]
    }
    return announce()
  }

  /// Handles evidence that another host is using the address. If this node is still acquiring the
  /// address, the attempt is rejected. If this node already has the address under a valid lease, it
  /// keeps the address and reports the conflict.
  private func handleConflict(_ otherHost: HardwareAddress, on address: IPAddress) -> [GuardReply] {
    guard let client else { return [] }
    switch client.phase {
    case .free:
      // The other host is usually the legitimate holder of the address, so record it as a probe
      // response rather than as a conflict.
      self.client?.probe?.response = otherHost
      return self.client?.detection.take() == nil ? [] : [.detected(otherHost)]
    case .probing(let term, _):
      self.client?.phase = .free
      self.client?.probe = nil
      return [.conflict(address, otherHost), .refused(term, .conflict(otherHost))]
    case .holding(let holding):
      let now = kernel.now()
      guard now < holding.until else { return [] }
      var replies: [GuardReply] = []
      let isKnown = holding.lastConflict.map {
        $0.otherHost == otherHost && now < $0.at + Limits.conflictReportInterval
      }
      if isKnown != true {
        updateLease { $0.lastConflict = ReportedAddressConflict(otherHost: otherHost, at: now) }
        replies.append(.conflict(address, otherHost))
      }
      if holding.defended.map({ now >= $0 + Limits.defendInterval }) ?? true {
        updateLease { $0.defended = now }
        replies += announce()
      }
      return replies
    }
  }

  func updateLease(_ body: (inout ActiveAddressLease) -> Void) {
    guard case .holding(var holding) = client?.phase else { return }
    body(&holding)
    client?.phase = .holding(holding)
  }
}
