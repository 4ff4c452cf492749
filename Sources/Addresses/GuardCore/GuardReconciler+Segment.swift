import Determinism
import GuardProtocol
import NetworkTypes

// ARP and neighbor discovery (RFC 5227).
extension GuardReconciler {
  /// A probe that cannot be sent does not block a claim: leases keep holders apart, not probes.
  func probeBeforeClaim(_ channel: GuardChannel) {
    guard channel.hasCarrier else { return }
    channel.probedAt = kernel.now()
    _ = probe(channel.placements)
  }

  func advanceDetection(of channel: GuardChannel) {
    let now = kernel.now()
    guard let (left, next) = channel.detection, now >= next else { return }
    // Silence proves nothing unless the probes left and a response could have arrived.
    guard channel.hasCarrier, listener.failure == nil, left == 0 || probe(channel.placements) else {
      channel.detection = (Limits.detectionProbes, now + Limits.detectionInterval)
      return
    }
    let wait = left == 1 ? Limits.detectionSilence : Limits.detectionInterval
    channel.detection = left == 0 ? nil : (left - 1, now + wait)
    if left == 0 { send(.detected(nil), on: channel) }
  }

  func probe(_ placements: [AddressPlacement]) -> Bool {
    // Tests that disable lease enforcement expect two holders, which a probe would prevent.
    guard settings.enforcesLeases else { return true }
    return placements.reduce(true) { areSent, placement in
      log.attempt { () throws(HostNetworkError) in
        try kernel.probe(placement.address, on: placement.link)
      } && areSent
    }
  }

  /// Another host's use of an address rejects a claim, but a holder defends and never yields.
  func handleConflict(on address: IPAddress, with other: HardwareAddress) {
    guard let channel = channels[address] else {
      for joined in channels.all where joined.update?.adds(address) == true {
        let reason = "another host, \(other), uses the address \(address); remove it from that host"
        rejectUpdate(of: joined, because: reason)
      }
      return
    }
    channel.probedAt = nil
    switch channel.phase {
    case .ended: break
    // The other host is usually the legitimate holder.
    case .free: if channel.detection.take() != nil { send(.detected(other), on: channel) }
    case .probing(let claim) where channel.election != nil:
      refuse(claim.term, on: channel, .conflict(other))
      guard channel.election?.hasRival == false else { return }
      suspend(
        channel, because: "another host, \(other), answers for \(address) without a heartbeat")
    case .probing(let claim):
      send(.conflict(address, other), on: channel)
      refuse(claim.term, on: channel, .conflict(other))
    case .holding(let lease):
      guard kernel.now() < lease.until, channel.election?.hasRival != true else { return }
      let reaction = lease.recordConflict(with: other, at: kernel.now())
      if reaction.report { send(.conflict(address, other), on: channel) }
      if reaction.defend { announce(channel.placements, of: channel) }
    }
  }

  /// Starts checking the path to the channel's addresses, unless this host could not hold them: its
  /// result would then say nothing about the holder.
  func beginPathCheck(of channel: GuardChannel) {
    guard usability(of: channel).status == .isTrue else { return }
    let known = paths.watched
    do throws(HostNetworkError) { try paths.begin(channel, in: host) } catch {
      log.writeOnce(error.description)
    }
    if !known.elementsEqual(paths.watched, by: ==) { updateListener() }
  }

  func advancePathChecks() {
    let known = paths.watched
    for (channel, result) in paths.step(in: host, canReceive: listener.failure == nil) {
      send(.path(result), on: channel)
    }
    if !known.elementsEqual(paths.watched, by: ==) { updateListener() }
  }

  func updateListener() {
    listener.update(
      for: channels.all, relaying: relay.placements, neighbors: paths.watched, in: kernel)
  }

  /// Schedules an announcement after another host's ARP probe, since that host may have just
  /// released a rejected pin and its clients must find this one. IPv6 needs none, because the
  /// kernel answers an IPv6 probe to all nodes.
  func handleProbe(for address: IPAddress) {
    guard let channel = channels[address], !channel.isVIP, let lease = channel.lease else { return }
    lease.announcements.refresh(by: kernel.now() + Limits.announcementAfterProbe)
    channelDeadline = min(channelDeadline, lease.announcements.refreshAt)
  }

  func announce(_ placements: [AddressPlacement], of channel: GuardChannel) {
    guard let lease = channel.lease, !lease.awaitsForwarding else { return }
    for placement in placements {
      // After a pause, an announcement would draw the clients away from the next holder.
      guard kernel.now() < lease.until else { return }
      log.attempt { () throws(HostNetworkError) in
        try kernel.announce(placement.address, on: placement.link)
      }
    }
    send(.announced(lease.term, at: kernel.now()), on: channel)
  }

  func announceBurst(of channel: GuardChannel, under lease: AddressLease) {
    announce(channel.placements, of: channel)
    lease.announcements.advanceBurst(at: kernel.now())
  }

  /// Announces at most one address: the VIP if it is due, or else the most overdue one.
  func announcePeriodically() {
    let now = kernel.now()
    var next: (channel: GuardChannel, lease: AddressLease, at: Instant)?
    for channel in channels.all {
      guard let lease = channel.lease else { continue }
      let due = lease.announcements.refreshAt
      if due < next?.at ?? .distantFuture { next = (channel, lease, due) }
      if channel.isVIP, due <= now { break }
    }
    guard let (channel, lease, due) = next else { return }
    if now >= max(due, periodicAnnouncementAllowedAt) {
      let index = lease.announcements.advanceRefresh(of: channel.placements.count, at: now)
      announce([channel.placements[index]], of: channel)
      periodicAnnouncementAllowedAt = now + Limits.announcementSpacing
    }
    channelDeadline = min(channelDeadline, max(due, periodicAnnouncementAllowedAt))
  }
}
