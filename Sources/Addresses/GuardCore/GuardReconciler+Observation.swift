import Determinism
import GuardProtocol
import NetworkTypes

// Comparing the host's interfaces and addresses with the channels, for holders and standbys alike.
extension GuardReconciler {
  func observe() throws(AddressReleaseError) {
    let now = kernel.now()
    let parts = observations.begin(at: now)
    if pinListingFailure != nil || !unreadablePins.isEmpty { adoptPins() }
    if parts.removesLeftovers || leftoverFailure != nil { removeLeftovers() }
    queries.invalidate()
    var failure: String?
    var hasChanged = false
    do throws(HostNetworkError) {
      let observation = try kernel.observe()
      hasChanged = observation != host.observation
      if hasChanged { host = HostSnapshot(observation) }
      sysctls.repairHostWide(links: observation.links)
    } catch {
      failure = error.description
      observations.request()
    }
    for channel in channels.all {
      (channel.health.observedAt, channel.health.queryFailure) = (now, failure)
      if let until = channel.health.suspension?.until, now >= until {
        channel.health.suspension = nil
      }
      if failure == nil { compare(channel, hostHasChanged: hasChanged) }
      updatePinRecord(of: channel)
      if parts.repeatsConditions { channel.health.isRepeatDue = true }
      queueCheck(of: channel)
      schedule(channel)
    }
    try commit()
    reconcileRules()
    try commit()
    updateListener()
    paths.retain { [channels] in channels[$0] != nil }
    formerHolds.retain(where: { [channels] in channels[$0] != nil }, at: now)
    for channel in channels.all { probeUpdate(of: channel) }
    flowCopies.removeExpired(at: now)
  }

  private func removeLeftovers() {
    leftoverFailure = nil
    do throws(HostNetworkError) {
      for line in try kernel.removeLeftovers() { log.writeOnce(line) }
    } catch {
      guard !error.isUnsupported else { return }
      leftoverFailure = error.description
      observations.request()
    }
  }

  private func compare(_ channel: GuardChannel, hostHasChanged: Bool) {
    if let reason = foreignPin(on: channel) { return reject(channel, because: reason) }
    do throws(HostNetworkError) {
      let placements =
        hostHasChanged || !channel.isPlaced ? try place(channel) : channel.placements
      try requireIPv6(for: placements, of: channel)
      try move(channel, to: placements)
      channel.health.placementProblem = nil
    } catch {
      channel.health.placementProblem = error.description
    }
    if !channel.hasCarrier {
      let isUp = channel.placements.allSatisfy { host.links[$0.link.index]?.hasCarrier == true }
      lose(channel, isUp ? .deleted : .carrier)
      channel.probedAt = nil
      channel.detection?.probesLeft = Limits.detectionProbes
    }
    compareAddresses(of: channel)
    placeUpdate(of: channel)
    if !channel.isFenced, channel.isPlaced, channel.health.foreignCopy == nil {
      channel.isFenced = true
      rules.scheduleUpdate()
    }
  }

  private func place(_ channel: GuardChannel) throws(HostNetworkError) -> [AddressPlacement] {
    var placements: [AddressPlacement] = []
    for (index, entry) in channel.hello.addresses.enumerated() {
      let previous = channel.placements.isEmpty ? nil : channel.placements[index]
      placements.append(try place(entry, of: channel, previous: previous))
    }
    return placements
  }

  func place(
    _ entry: GuardHello.InterfaceAddress, of channel: GuardChannel, previous: AddressPlacement?
  ) throws(HostNetworkError) -> AddressPlacement {
    let placement = try AddressPlacement(entry, in: host, previous: previous)
    if !channel.isVIP, let subnet = placement.subnet, subnet.isReserved(entry.address) {
      throw HostNetworkError("\(entry.address) is the network or broadcast address of \(subnet)")
    }
    return placement
  }

  func requireIPv6(for placements: [AddressPlacement], of channel: GuardChannel)
    throws(HostNetworkError)
  {
    for placement in placements where placement.address.family == .v6 {
      do throws(HostNetworkError) {
        if try queries.isIPv6Enabled(on: placement.link) { continue }
      } catch {
        channel.health.queryFailure = error.description
        continue
      }
      let name = placement.link.name
      throw HostNetworkError(
        "this kernel cannot use IPv6 on \(name): set net.ipv6.conf.\(name).disable_ipv6 to 0")
    }
  }

  private func move(_ channel: GuardChannel, to placements: [AddressPlacement])
    throws(HostNetworkError)
  {
    for (old, new) in zip(channel.placements, placements) where old.link != new.link {
      channel.probedAt = nil
      guard let lease = channel.lease else { continue }
      if old.link.index != new.link.index { try kernel.remove(old.address, from: old.link.index) }
      lease.announcements = AnnouncementSchedule(from: kernel.now())
    }
    channel.placements = placements
  }

  private func compareAddresses(of channel: GuardChannel) {
    if channel.isPinned, !channel.isPlaced || channel.health.suspension != nil { return }
    var foreignCopy: String?
    var missing: IPAddress?
    for (index, address) in channel.addresses.enumerated() {
      let wanted = channel.lease == nil ? nil : channel.placements[index].link.index
      let copies = host.interfaceAddresses(matching: address)
      if !copies.contains(where: { $0.isManaged && $0.link == wanted }) { missing = address }
      for copy in copies where !copy.isManaged || copy.link != wanted {
        guard let reason = removeUnwanted(copy) else { continue }
        foreignCopy = reason
        // Fence a copy that a vipguard added, so that it cannot answer. Leave other programs'
        // alone.
        if copy.isManaged { formerHolds.insert(address, at: kernel.now()) }
      }
    }
    if foreignCopy != channel.health.foreignCopy { rules.scheduleUpdate() }
    channel.health.foreignCopy = foreignCopy
    guard let missing, let lease = channel.lease, !lease.isMissing else { return }
    guard kernel.now() < lease.until else { return lose(channel, .expired) }
    // Adding the address over another program's copy would make that copy expire.
    guard foreignCopy == nil else { return lose(channel, .deleted) }
    guard channel.health.addressRepairs.spend(at: kernel.now()) else {
      channel.health.addressRepairs = Limits.addressRepairs
      return suspend(
        channel,
        because: "another program keeps removing \(missing); configure the network manager to "
          + "keep addresses that it did not add")
    }
    log.writeOnce("restoring \(missing), which was removed from its interface")
    (lease.needsAdding, lease.isMissing) = (true, true)
    lease.announcements = AnnouncementSchedule(from: kernel.now())
  }

  /// Removes a stray copy of an address from its interface. Returns the reason if it cannot.
  func removeUnwanted(_ copy: HostObservation.Address) -> String? {
    let address = copy.network.address
    guard copy.isManaged else {
      return "\(address) is already configured on \(host.name(of: copy.link)) outside Quoin; "
        + "remove it there, or choose another address"
    }
    guard !released.contains(address) else { return nil }
    guard !copy.isPinned || channels[address]?.isPinned == true else {
      return "\(address) is pinned on this host; \(PinRecord.removalAdvice(for: address))"
    }
    do throws(HostNetworkError) { try kernel.remove(address, from: copy.link) } catch {
      return error.description
    }
    return nil
  }
}
