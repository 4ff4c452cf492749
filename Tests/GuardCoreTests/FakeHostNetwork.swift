import Determinism
import GuardCore
import GuardProtocol
import NetworkTypes
import Testing

/// An in-memory host with a manual clock. It records actions, and fails the test if the guard
/// leaves an address or a tracked flow without the full fence.
final class FakeHostNetwork: HostNetwork {
  enum Action: Hashable {
    case added, removed, opened, closed, announced, probed, reset, sentReleaseNotice
    case tickled(Int)
  }

  /// The calls that are counted rather than recorded.
  enum Call: CaseIterable {
    case observe, sysctl, route, verify, firewall, setSysctl, install, installBalancer, deleteFlows,
      removeLeftovers, listen, scan, restore, listPins, storePin
  }

  var clock = Instant(nanoseconds: 1_000_000_000)
  let interceptor = FakeSYNInterceptor()
  var syns: any SYNInterceptor { interceptor }
  var links: [Link]
  var own: [HostObservation.Address] = []
  var managed: [IPAddress: (link: Int32, until: Instant)] = [:]
  var sysctls = ["net/ipv4/conf/eth0/forwarding": 1, "net/ipv6/conf/eth0/disable_ipv6": 0]
  private var pinned: Set<IPAddress> = []
  var pinRecords: [IPAddress: [UInt8]] = [:]
  var hasRoutes = true
  var defaultRoute: DefaultRoute?
  var neighbors: [(IPAddress, HardwareAddress)] = []
  var limitation: String?
  /// Why the kernel lacks direct mode, if it does.
  var directModeProblem: String?
  var solicited: [(address: IPAddress, destination: HardwareAddress?)] = []
  /// The addresses whose translations by other programs were deleted.
  private(set) var purged: [IPAddress] = []
  var blockedBackend: PortForwardingRule.Target?
  var blockedPort: UInt16?
  private(set) var rules: [IPAddress: AddressRules] = [:]
  var fences: [IPAddress: Instant] = [:]
  private(set) var flows: Set<IPAddress> = []
  private(set) var isIntact = false
  private(set) var announcements: [(address: IPAddress, link: Link, at: Instant)] = []
  private(set) var writtenSysctls: [String] = []
  private(set) var listened: [Link] = []
  var overrides: [FlowOverride] = []
  var omitted = 0
  var restored: [FlowOverride] = []
  var heartbeats: [SegmentHeartbeat] = []
  var actions: [Action] = []
  var calls: [Call: Int] = [:]

  // Fault injection settings.
  var tier: GuardFencingTier
  var failing: Set<Action> = []
  var failingCalls: Set<Call> = []
  /// How far each call that opens fences advances the clock.
  var openLatency = TimeSpan.zero
  var restoreLatency = TimeSpan.zero
  var scanCost = (steps: 1, each: TimeSpan.zero)
  var onAction: (FakeHostNetwork, Action) -> Void = { _, _ in }

  init(tier: GuardFencingTier) throws {
    self.tier = tier
    links = try [1, 2].map { (number: UInt8) in
      Link(
        index: Int32(number), name: "eth\(number - 1)",
        hardware: try GuardFixtures.hardware(number), hasCarrier: true)
    }
    for text in ["10.77.0.1/16", "fd00::1/64"] { try configure(text, on: 1) }
  }

  func configure(_ text: String, on link: Int32) throws {
    own.append(.init(try GuardFixtures.network(text), link: link, isManaged: false))
  }

  func advanceClock(_ span: TimeSpan) { clock = clock + span }

  /// The addresses for which this host answers or forwards.
  var served: Set<IPAddress> {
    flows.union(managed.filter { clock < $1.until }.keys).filter {
      !isIntact || rules[$0]?.isPinned == true || clock < fences[$0] ?? clock
    }
  }

  var isServing: Bool { !served.isEmpty }

  func takeActions() -> [Action] {
    defer { actions = [] }
    return actions
  }

  /// Removes the fences but not the load balancers, which is the worst that a flush can do.
  func flushFences() { (isIntact, fences) = (false, [:]) }

  func now() -> Instant { clock }
  func wallClock() -> UInt64 { clock.nanoseconds / 1000 }

  func broadcast(heartbeat: [UInt8], on link: Link) {
    if let decoded = try? SegmentHeartbeat(decoding: heartbeat[...]) { heartbeats.append(decoded) }
  }

  func observe() throws(HostNetworkError) -> HostObservation {
    try count(.observe)
    let added = managed.filter { clock < $1.until }.compactMap { address, entry in
      IPNetwork(address, length: address.bytes.count * 8).map {
        var found = HostObservation.Address($0, link: entry.link, isManaged: true)
        found.isPinned = pinned.contains(address)
        return found
      }
    }
    return HostObservation(
      links: links, addresses: own + added.sorted { $0.network.address < $1.network.address })
  }

  func sysctl(_ key: String) throws(HostNetworkError) -> Int? {
    try count(.sysctl)
    return sysctls[key]
  }

  func route(to address: IPAddress) throws(HostNetworkError) -> Int32? {
    try count(.route)
    return own.last { hasRoutes && $0.network.contains(address) }?.link
  }

  func defaultRoute(from source: IPAddress) -> DefaultRoute? { defaultRoute }

  func neighbors(_ family: IPAddress.Family, on link: Link) -> [(IPAddress, HardwareAddress)] {
    neighbors
  }

  func solicit(
    _ address: IPAddress, at destination: HardwareAddress?, from source: IPAddress, on link: Link
  ) {
    solicited.append((address, destination))
  }

  func limitation(hasTCPBalancer: Bool) -> String? { hasTCPBalancer ? limitation : nil }

  func balancerProblem(_ family: IPAddress.Family, isDirect: Bool) -> String? {
    isDirect ? directModeProblem : nil
  }

  func areRulesIntact() throws(HostNetworkError) -> Bool {
    try count(.verify)
    return isIntact
  }

  func firewallProblem(for traffic: ServiceTraffic) throws(HostNetworkError) -> String? {
    try count(.firewall)
    if traffic.backends.contains(where: { $0 == blockedBackend }) { return "a backend is blocked" }
    return traffic.port == blockedPort ? "a firewall drops port \(traffic.port)" : nil
  }

  func setSysctl(_ key: String, to value: Int) throws(HostNetworkError) {
    try count(.setSysctl)
    sysctls[key] = value
    writtenSysctls.append("\(key)=\(value)")
  }

  func install(_ wanted: [AddressRules], replacing: Bool) throws(HostNetworkError) {
    if case .lifetimeOnly(let reason) = tier { throw HostNetworkError(reason, isUnsupported: true) }
    try count(.install)
    for rule in wanted where ![[], rules[rule.address]?.forwarding].contains(rule.forwarding) {
      try count(.installBalancer)
    }
    guard isIntact || replacing else { throw HostNetworkError("no table") }
    rules = Dictionary(uniqueKeysWithValues: wanted.map { ($0.address, $0) })
    fences = fences.filter { !replacing && rules[$0.key] != nil }
    isIntact = true
    flows.formUnion(translated)
    if replacing { restored = [] }
    #expect(flows.union(managed.keys).allSatisfy { rules[$0]?.isFullFence == true })
  }

  func openFences(_ leases: [(address: IPAddress, until: Instant)]) throws(HostNetworkError)
    -> [IPAddress]
  {
    try record(.opened)
    guard isIntact else { throw HostNetworkError("no table") }
    advanceClock(openLatency)
    for (address, until) in leases { fences[address] = clock < until ? until : nil }
    return leases.filter { clock >= $0.until }.map(\.address)
  }

  func closeFences(_ addresses: [IPAddress]) throws(HostNetworkError) {
    try record(.closed)
    for address in addresses { fences[address] = nil }
  }

  func add(_ address: IPAddress, to link: Link, lifetimeSeconds: UInt32) throws(HostNetworkError) {
    try record(.added)
    if isIntact, rules[address]?.isFullFence != true { Issue.record("\(address) has no fence") }
    managed[address] = (link.index, clock + .seconds(UInt64(lifetimeSeconds)))
    pinned.remove(address)
  }

  func addPinned(_ address: IPAddress, to link: Link) throws(HostNetworkError) {
    try record(.added)
    #expect(!pinRecords.isEmpty, "\(address) is pinned without a record")
    managed[address] = (link.index, .distantFuture)
    pinned.insert(address)
  }

  func pinnedAddresses() throws(HostNetworkError) -> [IPAddress] {
    try count(.listPins)
    return pinRecords.keys.sorted()
  }

  func pinRecord(of address: IPAddress) -> [UInt8] { pinRecords[address] ?? [] }

  func storePinRecord(_ bytes: [UInt8]?, of address: IPAddress) throws(HostNetworkError) {
    try count(.storePin)
    let isPinned = managed[address]?.until == .distantFuture || rules[address]?.isPinned == true
    #expect(bytes != nil || !isPinned, "the record of \(address) is removed too early")
    pinRecords[address] = bytes
  }

  func remove(_ address: IPAddress, from link: Int32) throws(HostNetworkError) {
    try record(.removed)
    if managed[address]?.link == link { managed[address] = nil }
  }

  func deleteTrackedFlows(of addresses: [IPAddress], held: [IPAddress]) throws(HostNetworkError)
    -> Bool
  {
    try count(.deleteFlows)
    purged += held
    flows.subtract(addresses.filter { !translated.contains($0) })
    return true
  }

  private var translated: [IPAddress] {
    rules.values.flatMap { own in
      own.forwarding.flatMap { [own.address, $0.source ?? own.address] }
    }
  }

  func scanFlows() throws(HostNetworkError) -> [FlowScan]? {
    try count(.scan)
    advanceClock(scanCost.each)
    guard calls[.scan, default: 0] % scanCost.steps == 0 else { return nil }
    return rules.values.filter { !$0.forwarding.isEmpty }.map { own in
      var scan = FlowScan(own.address)
      (scan.overrides, scan.omitted) = (overrides, omitted)
      scan.backends = own.forwarding.flatMap { rule in rule.targets.map { .init(rule.listener, $0) }
      }
      for index in scan.backends.indices { scan.backends[index].traffic = BackendTraffic() }
      return scan
    }
  }

  func restoreFlows(_ slice: [FlowOverride], of address: IPAddress) throws(HostNetworkError) {
    try count(.restore)
    guard isIntact else { throw HostNetworkError("no table") }
    #expect(!served.contains(address) && rules[address]?.forwarding.isEmpty == false)
    advanceClock(restoreLatency)
    restored += slice
  }

  func directProblem(of backend: PortForwardingRule.Target, on link: Link) -> String? {
    backend == blockedBackend ? "no MAC address" : nil
  }

  func removeLeftovers() throws(HostNetworkError) -> [String] {
    try count(.removeLeftovers)
    return []
  }

  func listen(for addresses: [(address: IPAddress, link: Link)]) throws(HostNetworkError) {
    try count(.listen)
    listened = addresses.map(\.link)
  }

  func announce(_ address: IPAddress, on link: Link) throws(HostNetworkError) {
    try record(.announced)
    announcements.append((address, link, clock))
  }

  func probe(_ address: IPAddress, on link: Link) throws(HostNetworkError) { try record(.probed) }
  func resetConnections(of addresses: [IPAddress]) throws(HostNetworkError) { try record(.reset) }
  func tickle(_ flows: [Flow]) throws(HostNetworkError) { try record(.tickled(flows.count)) }

  private func record(_ action: Action) throws(HostNetworkError) {
    actions.append(action)
    onAction(self, action)
    if failing.contains(action) { throw HostNetworkError("no \(action)") }
  }

  private func count(_ call: Call) throws(HostNetworkError) {
    calls[call, default: 0] += 1
    if failingCalls.contains(call) { throw HostNetworkError("no \(call)") }
  }
}
