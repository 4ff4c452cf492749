import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes

extension GuardPolicy {
  /// Probes the network for other users of the addresses.
  func sendProbe() {
    guard let client else { return }
    let probe = ConflictProbe(sentAt: kernel.now())
    self.client?.probe = probe
    for entry in client.hello.addresses { kernel.probe(entry) }
  }

  func claim(_ term: Term, until: Instant) throws(AddressReleaseError) -> [GuardReply] {
    try releaseAddresses(resetting: true)
    client?.detection = nil
    guard let client else { return [] }
    let now = kernel.now()
    if let newest, term < newest.term { return [.refused(term, .staleTerm(known: newest.term))] }
    guard now < until else { return [.refused(term, .late)] }
    for entry in client.hello.addresses where !kernel.hasCarrier(entry) {
      return [.refused(term, .unavailable("\(entry.interface) has no carrier"))]
    }
    remember(term, of: client.hello.cluster)
    self.client?.phase = .probing(term, until: until)
    let isFresh = client.probe.map { now < $0.sentAt + Limits.probeValidity && $0.response == nil }
    if isFresh != true { sendProbe() }
    return try completeClaim(at: now)
  }

  /// Acquires the addresses once the probe has timed out without a response.
  func completeClaim(at now: Instant) throws(AddressReleaseError) -> [GuardReply] {
    guard let client, case .probing(let term, let until) = client.phase else { return [] }
    guard now < until else {
      self.client?.phase = .free
      return [.refused(term, .late)]
    }
    guard let probe = client.probe, now >= probe.sentAt + Limits.probeTimeout else { return [] }
    return try acquire(term, until: until, at: now)
  }

  private func acquire(
    _ term: Term, until: Instant, at now: Instant
  ) throws(AddressReleaseError) -> [GuardReply] {
    guard let client else { return [] }
    // Discard the conflict probe's result, so that the next attempt to acquire the addresses probes
    // again.
    self.client?.probe = nil
    let holding = ActiveAddressLease(
      term: term, until: until, since: now, renewLifetimeAt: now + lifetimeRenewalPeriod,
      announceAt: now,
      probeAt: now + Limits.conflictProbePeriod)
    self.client?.phase = .holding(holding)
    var rejection: AddressClaimRejection?
    do throws(HostNetworkError) {
      if try !open(client.hello.addresses, until: until) { rejection = .late }
      if rejection == nil { try addOrRenew(client.hello.addresses) }
      if kernel.now() >= until { rejection = .late }
    } catch {
      rejection = .unavailable(error.description)
    }
    if let rejection {
      try releaseAddresses(resetting: false)
      return [.refused(term, rejection)]
    }
    return [.claimed(term)] + announceOnSchedule(at: now)
  }

  private func open(
    _ entries: [GuardHello.InterfaceAddress], until: Instant
  ) throws(HostNetworkError) -> Bool {
    for entry in entries where try !kernel.open(entry, until: until) { return false }
    return true
  }

  private func addOrRenew(_ entries: [GuardHello.InterfaceAddress]) throws(HostNetworkError) {
    for entry in entries { try kernel.addOrRenew(entry) }
  }

  /// How often the address's lifetime in the kernel is refreshed: every third of that lifetime.
  /// Lease renewals in between extend only the nftables fence, because refreshing the address wakes
  /// every netlink listener on the host.
  private var lifetimeRenewalPeriod: TimeSpan {
    TimeSpan.seconds(UInt64(client?.hello.lifetimeSeconds ?? 0)) / 3
  }

  func renew(_ term: Term, until: Instant) throws(AddressReleaseError) -> [GuardReply] {
    guard let client else { return [] }
    switch client.phase {
    case .free: return []
    case .probing(let claimedTerm, let old):
      if claimedTerm == term, until > old { self.client?.phase = .probing(term, until: until) }
      return []
    case .holding(var holding):
      // Ignore a renewal whose deadline passed before the request was read. The lease keeps its
      // current deadline.
      let now = kernel.now()
      guard holding.term == term, until > holding.until, now < until else { return [] }
      var isInTime = true
      var failure: HostNetworkError?
      do throws(HostNetworkError) {
        isInTime = try open(client.hello.addresses, until: until)
        if now >= holding.renewLifetimeAt {
          try addOrRenew(client.hello.addresses)
          holding.renewLifetimeAt = now + lifetimeRenewalPeriod
        }
      } catch {
        failure = error
      }
      if let failure { return try lose(.deleted) + [.unusable(failure.description)] }
      holding.until = until
      self.client?.phase = .holding(holding)
      // The process may have been paused past the deadline since it first read the clock.
      return isInTime && kernel.now() < until ? [] : try lose(.expired)
    }
  }

  /// Releases the addresses on vipguard's own initiative, and returns the replies that report the
  /// loss to kvnode.
  func lose(_ loss: AddressLossReason) throws(AddressReleaseError) -> [GuardReply] {
    guard let term = holding?.term else { return [] }
    try releaseAddresses(resetting: false)
    return [.lost(term, loss)]
  }
}
