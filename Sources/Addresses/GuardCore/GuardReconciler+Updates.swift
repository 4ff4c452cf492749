import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes

// Changing a held group without disturbing the addresses that stay.
extension GuardReconciler {
  func beginUpdate(to hello: GuardHello, on channel: GuardChannel) {
    rejectUpdate(of: channel, because: "a later change replaced this one")
    channel.update = GroupUpdate(hello: hello)
    guard let reason = rejection(ofUpdate: hello, on: channel) else {
      return observations.request()
    }
    rejectUpdate(of: channel, because: reason)
  }

  /// Does nothing unless an update is in progress.
  func rejectUpdate(of channel: GuardChannel, because reason: String) {
    if channel.update.take() != nil { send(.updated(rejection: reason), on: channel) }
  }

  private func rejection(ofUpdate hello: GuardHello, on channel: GuardChannel) -> String? {
    guard !channel.isVIP else { return "only the group of a service address can change" }
    guard channel.lease != nil else { return "this host does not hold \(channel.addresses[0])" }
    guard !channel.isPinned else { return "\(channel.addresses[0]) is pinned; unpin it first" }
    let kept = hello.addresses.filter { channel.addresses.contains($0.address) }
    guard hello.cluster == channel.hello.cluster, hello.addresses[0] == channel.hello.addresses[0],
      kept.allSatisfy(channel.hello.addresses.contains)
    else { return "a held group cannot change its first address or an interface; move it first" }
    return channels.rejection(of: hello.addresses.map(\.address), on: channel)
  }

  /// Finds the interfaces of the new addresses in the latest observation.
  func placeUpdate(of channel: GuardChannel) {
    guard let update = channel.update else { return }
    var added: [AddressPlacement] = []
    do throws(HostNetworkError) {
      for entry in update.hello.addresses where !channel.addresses.contains(entry.address) {
        let placement = try place(entry, of: channel, previous: nil)
        if let problem = placement.carrierProblem { throw HostNetworkError(problem) }
        for copy in host.interfaceAddresses(matching: entry.address) {
          if let problem = removeUnwanted(copy) { throw HostNetworkError(problem) }
        }
        added.append(placement)
      }
      try requireIPv6(for: added, of: channel)
    } catch {
      return rejectUpdate(of: channel, because: error.description)
    }
    if added.map(\.link) != update.added.map(\.link) { channel.update?.probedAt = nil }
    channel.update?.added = added
  }

  func probeUpdate(of channel: GuardChannel) {
    guard let update = channel.update, update.probedAt == nil else { return }
    let usable = usability(of: channel)
    guard usable.status == .isTrue else { return rejectUpdate(of: channel, because: usable.reason) }
    _ = probe(update.added)
    channel.update?.probedAt = kernel.now()
    schedule(channel)
  }

  /// Applies an update whose probe went unanswered. `commit` releases the removed addresses before
  /// it lets the reply out.
  func completeUpdate(of channel: GuardChannel) {
    rules.verify()
    repairRules()
    guard let update = channel.update, let lease = channel.lease, !lease.awaitsForwarding else {
      return
    }
    if let reason = rejection(ofUpdate: update.hello, on: channel) {
      return rejectUpdate(of: channel, because: reason)
    }
    do throws(HostNetworkError) { try bringUp(update.added, of: channel, under: lease) } catch {
      releases.addresses += update.added.map(\.address)
      return rejectUpdate(of: channel, because: error.description)
    }
    for address in update.added.map(\.address) where released.forget(address) {
      lease.translated.append(address)
    }
    lease.translated += channel.translatedAddresses.filter { !lease.translated.contains($0) }
    let placements = channel.placements + update.added
    channels.regroup(channel, as: update.hello)
    channel.placements = channel.addresses.flatMap { new in placements.filter { $0.address == new }
    }
    let removed = placements.filter { !channel.addresses.contains($0.address) }
    retire(removed, of: channel, under: lease, resetting: true)
    lease.translated.removeAll { !channel.addresses.contains($0) }
    lease.tickles.removeAll { !channel.addresses.contains($0.local) }
    lease.announcements = AnnouncementSchedule(from: kernel.now())
    announceBurst(of: channel, under: lease)
    channel.update = nil
    send(.updated(rejection: nil), on: channel)
    observations.request()
  }

  /// Fences and adds the addresses that join a group. They are listed in `released` until all are
  /// up, so that the usual cleanup removes them after a failure.
  private func bringUp(
    _ added: [AddressPlacement], of channel: GuardChannel, under lease: AddressLease
  )
    throws(HostNetworkError)
  {
    try released.removeFromLinks(added.map(\.address))
    for new in added {
      released.insert(new.address, on: new.link.index, hasFlows: false, fenceUntil: kernel.now())
    }
    try rules.update(to: desiredRules)
    let late = try rules.open(added.map { ($0.address, lease.until) })
    try add(added, of: channel, under: lease)
    guard late.isEmpty, kernel.now() < lease.until else {
      throw HostNetworkError(AddressLossReason.expired.description)
    }
  }
}
