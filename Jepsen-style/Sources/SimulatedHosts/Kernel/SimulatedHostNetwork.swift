package import Determinism
package import GuardCore
package import NetworkTypes

/// One guard's access to a `SimulatedKernel`. `HostNetworkModelTests` compares it with Linux.
package final class SimulatedHostNetwork: HostNetwork {
  let interceptor = SimulatedSYNInterceptor()
  package var syns: any SYNInterceptor { interceptor }
  private let kernel: SimulatedKernel
  private let segment: SimulatedSegment
  /// The tables as this guard has written them.
  private var own: GuardTables
  private var added: [IPAddress] = []
  private var listened: [(address: IPAddress, link: Link)] = []

  package init(_ kernel: SimulatedKernel, on segment: SimulatedSegment) {
    (self.kernel, self.segment) = (kernel, segment)
    kernel.lastGuardID += 1
    own = GuardTables(owner: kernel.lastGuardID)
  }

  package func now() -> Instant { kernel.context.now }
  package func wallClock() -> UInt64 { kernel.context.wallClock }

  func isListening(for address: IPAddress) -> Bool {
    listened.contains { $0.address == address && $0.link.index == kernel.link.index }
  }

  // MARK: Observing

  package func observe() throws(HostNetworkError) -> HostObservation {
    try beginQuery()
    guard kernel.hasLink else { return HostObservation(links: [], addresses: []) }
    let managed = kernel.addresses.compactMap { IPNetwork($0, length: $0.family.byteCount * 8) }
    let index = kernel.link.index
    return HostObservation(
      links: [kernel.link],
      addresses: ownNetworks.map { .init($0, link: index, isManaged: false) }
        + managed.map {
          var address = HostObservation.Address($0, link: index, isManaged: true)
          address.isPinned = kernel.isPinned($0.address)
          return address
        })
  }

  package func sysctl(_ key: String) throws(HostNetworkError) -> Int? {
    try beginQuery()
    return kernel.sysctls.setting(named: key).map { kernel.sysctls[$0] }
  }

  package func route(to address: IPAddress) throws(HostNetworkError) -> Int32? {
    try beginQuery()
    return ownNetworks.contains { $0.contains(address) } ? kernel.link.index : nil
  }

  package func defaultRoute(from source: IPAddress) throws(HostNetworkError) -> DefaultRoute? {
    try beginQuery()
    guard kernel.hasDefaultRoute, !ownNetworks.isEmpty else { return nil }
    return DefaultRoute(link: kernel.link.index, gateway: SimulatedSegment.gateway(source.family))
  }

  package func neighbors(_ family: IPAddress.Family, on link: Link) throws(HostNetworkError) -> [(
    IPAddress, HardwareAddress
  )] {
    try beginQuery()
    return segment.kernels.filter { $0 !== kernel }.compactMap { other in
      other.link.hardware.map { (other.ownNetworks[family == .v4 ? 0 : 1].address, $0) }
    }
  }

  package func limitation(hasTCPBalancer: Bool) -> String? { nil }
  package func balancerProblem(_ family: IPAddress.Family, isDirect: Bool) -> String? { nil }

  package func areRulesIntact() throws(HostNetworkError) -> Bool {
    try beginQuery()
    return ownIndex.map { kernel.tables[$0].isIntact } ?? own.fences.isEmpty
  }

  package func firewallProblem(for traffic: ServiceTraffic) throws(HostNetworkError) -> String? {
    try beginQuery()
    guard kernel.foreignFirewallDropsForwarded, !traffic.backends.isEmpty else { return nil }
    return "another firewall drops forwarded packets"
  }

  // MARK: Changing

  package func setSysctl(_ key: String, to value: Int) throws(HostNetworkError) {
    try beginChange()
    guard let setting = kernel.sysctls.setting(named: key) else {
      throw HostNetworkError("\(key) does not exist")
    }
    kernel.setByGuard(setting, to: value)
  }

  package func install(_ rules: [AddressRules], replacing: Bool) throws(HostNetworkError) {
    guard kernel.hasNFTables else { throw HostNetworkError("no nftables", isUnsupported: true) }
    try beginChange()
    let old = own.fences
    let isRewrite = replacing || old.isEmpty || rules.isEmpty
    var new = SortedMap<IPAddress, GuardTables.Fence>()
    for rule in rules {
      var fence = GuardTables.Fence(isFull: rule.isFullFence, forwarding: rule.forwarding)
      fence.isLifted = rule.isPinned
      if !isRewrite, let kept = old[rule.address], kept.isLifted || !fence.isLifted {
        fence.openUntil = kept.openUntil
      }
      new[rule.address] = fence
    }
    if isRewrite {
      own.fences = new
      kernel.tables = kernel.tables.filter { $0.owner != own.owner } + (new.isEmpty ? [] : [own])
    } else if new != old {
      guard let index = ownIndex, kernel.tables[index].hasInet else { throw Self.missingTable }
      (own.fences, kernel.tables[index].fences) = (new, new)
    }
    kernel.flows.removeAll {
      $0.isDirect && (isRewrite || new[$0.address]?.forwarding.isEmpty != false)
    }
    kernel.noteRepair()
    for (address, fence) in old where new[address] != fence { kernel.onExposure(address) }
  }

  package func openFences(_ leases: [(address: IPAddress, until: Instant)])
    throws(HostNetworkError) -> [IPAddress]
  {
    try beginChange()
    guard let index = ownIndex, kernel.tables[index].isIntact,
      leases.allSatisfy({ own.fences[$0.address] != nil })
    else { throw Self.missingTable }
    let now = now()
    var late: [IPAddress] = []
    for (address, until) in leases {
      let wasClosed = own.isClosed(address, at: now)
      let isLate = until < now + Limits.shortestOpening
      setFence(of: address, until: isLate ? nil : until, in: index)
      if isLate { late.append(address) } else if wasClosed { kernel.onExposure(address) }
    }
    return late
  }

  package func closeFences(_ addresses: [IPAddress]) throws(HostNetworkError) {
    try beginChange()
    guard addresses.contains(where: { own.fences[$0]?.openUntil != nil }) else { return }
    guard let index = ownIndex, kernel.tables[index].hasInet,
      kernel.tables[index].hasARP || addresses.allSatisfy({ $0.family == .v6 })
    else { throw Self.missingTable }
    for address in addresses { setFence(of: address, until: nil, in: index) }
  }

  package func add(_ address: IPAddress, to link: Link, lifetimeSeconds: UInt32)
    throws(HostNetworkError)
  {
    try add(address, to: link, lifetime: .seconds(UInt64(lifetimeSeconds)))
  }

  private func add(_ address: IPAddress, to link: Link, lifetime: TimeSpan?)
    throws(HostNetworkError)
  {
    try beginChange(on: link)
    guard address.family == .v4 || kernel.sysctls[.disableIPv6] == 0 else {
      throw HostNetworkError("IPv6 is disabled on \(link.name)")
    }
    let isNew = !kernel.has(address)
    let lateness = kernel.context.random.span(from: .zero, to: Limits.addressExpiryLateness)
    kernel.addressExpiry[address] = lifetime.map { now() + $0 + lateness } ?? .distantFuture
    if !added.contains(address) { added.append(address) }
    if isNew, kernel.neverReleases { kernel.addressesEverAdded.append(address) }
    if isNew { kernel.onExposure(address) }
  }

  package func remove(_ address: IPAddress, from link: Int32) throws(HostNetworkError) {
    try beginChange()
    if kernel.ownNetworks.contains(where: { $0.address == address }) {
      kernel.context.reportViolation("harm to routes: the guard removes the host's \(address)")
    }
    added.removeAll { $0 == address }
    if link == kernel.link.index { kernel.addressExpiry[address] = nil }
  }

  package func deleteTrackedFlows(of addresses: [IPAddress], held: [IPAddress])
    throws(HostNetworkError) -> Bool
  {
    try beginChange()
    guard addresses.contains(where: kernel.flows.translates) else { return true }
    // A large table takes several calls.
    guard kernel.context.random.chance(1, in: 2) else { return false }
    kernel.flows.removeAll { !$0.isDirect && addresses.contains($0.address) }
    kernel.noteRepair()
    return true
  }

  package func removeLeftovers() throws(HostNetworkError) -> [String] {
    try beginQuery()
    let addresses = kernel.addresses.filter { !added.contains($0) && !kernel.isPinned($0) }
    let tables = kernel.tables.filter { $0.owner != own.owner }
    guard !tables.isEmpty || !addresses.isEmpty else { return [] }
    try beginChange()
    for address in addresses { kernel.addressExpiry[address] = nil }
    // Only these say which flows were a guard's.
    let named =
      addresses + tables.filter(\.hasInet).flatMap { $0.fences.filter { $1.isFull } }.map(\.0)
    let unheld = named.filter { !kernel.has($0) }
    kernel.flows.removeAll { unheld.contains($0.address) }
    let kept = tables.compactMap(unadoptedPart)
    kernel.tables = kernel.tables.filter { $0.owner == own.owner } + kept
    for address in kernel.addresses where kernel.isPinned(address) { kernel.onExposure(address) }
    kernel.noteRepair()
    return addresses.map { "removed \($0)" }
      + tables.filter { unadoptedPart(of: $0) == nil }.map {
        "removed the tables of guard \($0.owner)"
      }
  }

  // MARK: Pins

  /// The load balancers of pinned addresses that this guard has not adopted, without any fence.
  private func unadoptedPart(of tables: GuardTables) -> GuardTables? {
    var part = tables
    part.fences.removeAll { $1.forwarding.isEmpty || !kernel.isPinned($0) || added.contains($0) }
    part.fences.updateAll { $1.isLifted = true }
    return part.hasInet && !part.fences.isEmpty ? part : nil
  }

  package func addPinned(_ address: IPAddress, to link: Link) throws(HostNetworkError) {
    try add(address, to: link, lifetime: nil)
  }

  package func pinnedAddresses() -> [IPAddress] { kernel.pinRecords.keys }

  package func pinRecord(of address: IPAddress) throws(HostNetworkError) -> [UInt8] {
    try beginQuery()
    return kernel.pinRecords[address] ?? []
  }

  package func storePinRecord(_ bytes: [UInt8]?, of address: IPAddress) throws(HostNetworkError) {
    try beginChange()
    kernel.pinRecords[address] = bytes
  }

  // MARK: Load balancers

  package func scanFlows() throws(HostNetworkError) -> [FlowScan]? {
    try beginQuery()
    // A large table takes several calls.
    guard kernel.context.random.chance(3, in: 4) else { return nil }
    return own.fences.filter { !$1.forwarding.isEmpty }.map {
      kernel.flows.scan($0, by: $1.forwarding)
    }
  }

  package func restoreFlows(_ flows: [FlowOverride], of address: IPAddress) throws(HostNetworkError)
  {
    try beginChange()
    for rule in own.fences[address]?.forwarding ?? [] {
      for flow in flows where flow.listener == rule.listener {
        kernel.flows.restore(flow, of: address, by: rule)
      }
    }
    kernel.onExposure(address)
  }

  package func directProblem(of backend: PortForwardingRule.Target, on link: Link)
    throws(HostNetworkError) -> String?
  {
    try beginQuery()
    let isResolved =
      kernel.isConnected && ownNetworks.contains { $0.contains(backend.address) }
      && !kernel.unreachableBackends.contains(backend.address)
    return isResolved && link.index == kernel.link.index ? nil : "its MAC address is unknown"
  }

  // MARK: The network segment

  package func listen(for addresses: [(address: IPAddress, link: Link)]) throws(HostNetworkError) {
    try beginChange()
    listened = addresses
  }

  package func announce(_ address: IPAddress, on link: Link) throws(HostNetworkError) {
    try beginChange(on: link)
    guard let hardware = link.hardware, !own.isClosed(address, at: now()) else { return }
    segment.announce(address, as: hardware, from: kernel)
  }

  package func probe(_ address: IPAddress, on link: Link) throws(HostNetworkError) {
    try beginChange(on: link)
    segment.probe(address, from: kernel)
  }

  package func solicit(
    _ address: IPAddress, at destination: HardwareAddress?, from source: IPAddress, on link: Link
  ) throws(HostNetworkError) {
    try beginChange(on: link)
    segment.solicit(address, at: destination, from: kernel)
  }

  package func broadcast(heartbeat: [UInt8], on link: Link) throws(HostNetworkError) {
    try beginChange(on: link)
    segment.broadcast(heartbeat: heartbeat, from: kernel)
  }

  // The host's own connections are not modeled, so these two can only fail.
  package func resetConnections(of addresses: [IPAddress]) throws(HostNetworkError) {
    try beginChange()
  }

  package func tickle(_ flows: [Flow]) throws(HostNetworkError) { try beginChange() }

  private var ownNetworks: [IPNetwork] {
    guard kernel.hasLink, kernel.hasOwnAddresses else { return [] }
    return kernel.ownNetworks.filter {
      $0.address.family == .v4 || kernel.sysctls[.disableIPv6] == 0
    }
  }

  private func beginQuery() throws(HostNetworkError) {
    if kernel.failsQueries { throw HostNetworkError("the netlink dump was interrupted") }
  }

  private func beginChange(on link: Link? = nil) throws(HostNetworkError) {
    if kernel.failsChanges, kernel.context.random.chance(1, in: 4) {
      throw HostNetworkError("the kernel is out of memory")
    }
    if let link, !kernel.hasLink || link.index != kernel.link.index {
      throw HostNetworkError("\(link.name) does not exist")
    }
  }

  private static var missingTable: HostNetworkError { HostNetworkError("the table does not exist") }

  private var ownIndex: Int? { kernel.tables.firstIndex { $0.owner == own.owner } }

  private func setFence(of address: IPAddress, until: Instant?, in index: Int) {
    _ = own.fences.update(address) { $0.openUntil = until }
    _ = kernel.tables[index].fences.update(address) { $0.openUntil = until }
  }
}
