import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes

// Keeping and ending leases.
extension GuardReconciler {
  /// Does one time slice of the channels' due work, and schedules the rest.
  func advance(_ candidates: [GuardChannel]) throws(AddressReleaseError) {
    guard !candidates.isEmpty else { return }
    let start = kernel.now()
    var claimants: [GuardChannel] = []
    var outdated: [GuardChannel] = []
    var (addresses, balancers, hasTime) = (0, 0, true)
    for channel in candidates where channel.deadline <= start {
      if let lease = channel.lease, start >= lease.until { lose(channel, .expired) }
      guard hasTime else { continue }
      switch channel.phase {
      case .ended: break
      case .free: advanceDetection(of: channel)
      case .probing(let claim):
        guard advanceProbe(of: channel, for: claim) else { break }
        claimants.append(channel)
        addresses += channel.addresses.count
        if !channel.forwarding.isEmpty { balancers += 1 }
      case .holding(let lease):
        if channel.isForwardingOutdated { outdated.append(channel) }
        if !lease.awaitsForwarding { maintain(channel, under: lease) }
        if let update = channel.update, start >= update.deadline {
          try commit()
          completeUpdate(of: channel)
        }
      }
      // The VIP's claim shares its transaction with nothing.
      hasTime =
        claimants.first?.isVIP != true && addresses < Limits.addressesPerStep
        && balancers + outdated.count < Limits.balancersPerStep
        && kernel.now() < start + Limits.timeSlice
    }
    try commit()
    // Separately, so that a kernel that rejects load balancers still grants the other claims.
    acquire(claimants.filter { $0.forwarding.isEmpty })
    try commit()
    acquire(claimants.filter { !$0.forwarding.isEmpty })
    try commit()
    installForwarding(of: outdated)
    try commit()
    for channel in candidates { schedule(channel) }
  }

  private func maintain(_ channel: GuardChannel, under lease: AddressLease) {
    do throws(HostNetworkError) {
      if lease.needsAdding { try addAddresses(of: channel, under: lease) }
    } catch {
      lease.needsAdding = true
      return suspend(channel, because: error.description)
    }
    guard kernel.now() < lease.until else { return lose(channel, .expired) }
    confirmClaim(of: channel)
    if kernel.now() >= lease.announcements.burstAt { announceBurst(of: channel, under: lease) }
    guard !lease.tickles.isEmpty else { return }
    let flows = Array(lease.tickles.prefix(Limits.ticklesPerIteration))
    lease.tickles.removeFirst(flows.count)
    log.attempt { () throws(HostNetworkError) in try kernel.tickle(flows) }
  }

  func addAddresses(of channel: GuardChannel, under lease: AddressLease) throws(HostNetworkError) {
    let seconds = channel.hello.lifetimeSeconds
    // Renewals in between extend only the fence, because refreshing an address wakes every netlink
    // listener on the host.
    lease.refreshLifetimeAt = kernel.now() + TimeSpan.seconds(UInt64(seconds)) / 3
    (lease.needsAdding, lease.isMissing) = (false, false)
    try add(channel.placements, of: channel, under: lease)
    // The dead guard's tables have now become leftovers.
    if lease.isInherited { observations.request() }
    lease.isInherited = false
  }

  func add(_ placements: [AddressPlacement], of channel: GuardChannel, under lease: AddressLease)
    throws(HostNetworkError)
  {
    for placement in placements where kernel.now() < lease.until {
      if lease.isPinned {
        try kernel.addPinned(placement.address, to: placement.link)
        continue
      }
      try kernel.add(
        placement.address, to: placement.link,
        lifetimeSeconds: settings.enforcesLeases ? UInt32(channel.hello.lifetimeSeconds) : .max)
    }
  }

  /// Accepts a renewal, and returns whether it must be passed to `confirmRenewals`. One that
  /// expired before it was read has no effect.
  func extend(_ channel: GuardChannel, in term: Term, until: Instant) -> Bool {
    guard !channel.isPinned else { return false }
    if var claim = channel.claim, claim.term == term {
      (claim.until, claim.isRenewed) = (max(until, claim.until), true)
      channel.phase = .probing(claim)
    }
    let now = kernel.now()
    guard let lease = channel.lease, lease.term == term, now < max(until, lease.until) else {
      return false
    }
    lease.until = max(until, lease.until)
    if now >= lease.refreshLifetimeAt { lease.needsAdding = true }
    return true
  }

  func confirmRenewals(of renewed: [GuardChannel]) {
    guard !renewed.isEmpty else { return }
    extendFences(of: renewed)
    for channel in renewed {
      // Without a fence, the lifetime is all that the kernel knows of the lease.
      if rules.isAbsent, let lease = channel.lease { maintain(channel, under: lease) }
      guard let lease = channel.lease, channel.election == nil else { continue }
      send(.renewed(lease.term, until: lease.until), on: channel)
    }
  }

  /// Ends a lease on the guard's own initiative, unless it is pinned.
  func lose(_ channel: GuardChannel, _ reason: AddressLossReason) {
    guard let lease = channel.lease, !lease.isPinned else { return }
    release(channel, resetting: false)
    send(.lost(lease.term, reason), on: channel)
  }

  /// Gives up the addresses, and reports them as unusable for a while.
  func suspend(_ channel: GuardChannel, because reason: String) {
    lose(channel, .deleted)
    channel.health.suspension = (reason, kernel.now() + Limits.repairPause)
    observations.request()
    report(channel)
  }

  /// Ends the claim or the lease in memory. The next `commit` applies that to the kernel.
  func release(_ channel: GuardChannel, resetting: Bool) {
    let lease = channel.lease
    if channel.election?.isHolder == true { elections.deadline = .immediately }
    channel.phase = .free
    guard let lease else { return }
    rejectUpdate(of: channel, because: "this host no longer holds \(channel.addresses[0])")
    retire(channel.placements, of: channel, under: lease, resetting: resetting)
    if lease.storedPin != nil { retirePin(of: channel, under: lease) }
  }

  /// Takes addresses out of a lease.
  func retire(
    _ placements: [AddressPlacement], of channel: GuardChannel, under lease: AddressLease,
    resetting: Bool
  ) {
    for placement in placements {
      relay.recordRelease(of: placement.address)
      formerHolds.insert(placement.address, at: kernel.now())
      let hasFlows = lease.translated.contains(placement.address)
      released.insert(
        placement.address, on: placement.link.index,
        forwarding: placement.address == channel.addresses[0] ? lease.forwarding : [],
        hasFlows: hasFlows, wasHeld: true,
        fenceUntil: kernel.now() + (hasFlows ? Limits.balancerFenceDelay : Limits.cleanupDelay))
    }
    rules.scheduleUpdate(at: kernel.now() + Limits.cleanupDelay)
    releases.addresses += placements.map(\.address)
    if resetting { releases.resetting += placements.map(\.address) }
    schedule(channel)
  }

  /// Stops the traffic of ended leases, either by a closed fence that is known to be intact or by
  /// removing everything behind it. Throws if neither is possible.
  func applyReleases() throws(HostNetworkError) {
    let batch = releases
    releases = ReleaseBatch()
    if !batch.resetting.isEmpty {
      log.attempt { () throws(HostNetworkError) in try kernel.resetConnections(of: batch.resetting)
      }
    }
    rules.close(batch.addresses)
    if !batch.pinned.isEmpty { try removePinned(batch.pinned.flatMap(\.self)) }
    try removeReleased(batch)
    for group in batch.pinned { try kernel.storePinRecord(nil, of: group[0]) }
  }

  private func removeReleased(_ batch: ReleaseBatch) throws(HostNetworkError) {
    if rules.state == .needsRewrite { rules.scheduleUpdate() }
    let isRemoved =
      log.attempt { () throws(HostNetworkError) in
        try released.removeFromLinks(batch.addresses.prefix(Limits.addressesPerStep))
      } && batch.addresses.count <= Limits.addressesPerStep
    // Tracked flows are forwarded even without the address.
    let hasFlows = batch.addresses.contains(where: released.hasFlows)
    if isRemoved, !hasFlows { return }
    if !isRemoved { released.expedite() }
    rules.verify()
    if rules.doubt != nil { rules.distrust() }
    repairRules()
    guard rules.state != .intact else { return }
    try released.removeFromLinks(batch.addresses)
    guard hasFlows else { return }
    // Repairs are paused, but the forwarding rules may have outlived their fence.
    released.discardForwarding()
    try rules.rewrite(desiredRules)
    released.clean(at: kernel.now(), isFenced: true, log: log)
  }
}
