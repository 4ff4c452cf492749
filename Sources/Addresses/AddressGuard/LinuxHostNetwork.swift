import CProcess
package import Determinism
import Glibc
package import GuardCore
import LinuxNetwork
package import NetworkTypes
internal import ProcessSupport

/// The production `HostNetwork`, which controls the Linux kernel through netlink and packet
/// sockets. Not thread-safe.
package final class LinuxHostNetwork: HostNetwork {
  package let syns: any SYNInterceptor
  /// Nil if the kernel has no netfilter.
  private let ruleset: GuardRuleset?
  private let addresses: InterfaceAddresses
  private let monitor: InterfaceMonitor
  private let segments: NetworkSegments
  private let flows: TrackedFlowRemover
  private let scanner: FlowScanner?
  private let natRestorer: NATFlowRestorer?
  private let directBackends: DirectBackendResolver
  private let leftovers: LeftoverRemover
  private let firewall: FirewallInspector
  private let balancers: BalancerSupport
  /// Becomes readable when the wall clock is set.
  private let clockSteps: Int32
  /// Where pin records are stored. If nil, pin requests are rejected.
  var pins: PinDirectory?
  /// This host's MAC addresses at the last observation. Frames from them are not conflicts.
  private var ownHardware: Set<HardwareAddress> = []

  /// This host's own addresses at the last observation.
  private var ownSubnets: [IPNetwork] = []

  /// - Parameter networks: Those in which load balancers are allowed.
  package init(networks: [IPNetwork] = []) throws {
    let socket = NFTablesSocket()
    do throws(NetworkError) {
      ruleset = try Self.rulesetIfSupported(socket)
      addresses = try InterfaceAddresses(owner: ruleset?.id)
      monitor = try InterfaceMonitor(ignoring: addresses)
      segments = try NetworkSegments()
      syns = try LinuxSYNInterceptor(ruleset)
    } catch { throw HostNetworkError(error) }
    flows = TrackedFlowRemover(socket)
    scanner = ruleset.map { FlowScanner($0, socket) }
    natRestorer = ruleset.map { NATFlowRestorer($0, socket) }
    directBackends = DirectBackendResolver(addresses)
    leftovers = LeftoverRemover(sparing: addresses, socket)
    firewall = FirewallInspector(socket)
    balancers = BalancerSupport(families: Set(networks.map(\.address.family)))
    clockSteps = process_clock_steps()
    guard clockSteps >= 0 else { throw SystemError("timerfd", code: -clockSteps) }
  }

  deinit { close(clockSteps) }

  /// Removes what dead guards have left, and describes each thing removed.
  /// - Parameter addresses: unless empty, selects the guards that served one of them.
  package static func clean(_ addresses: [IPAddress]) throws -> [String] {
    do {
      return try LeftoverRemover(sparing: InterfaceAddresses(owner: nil), NFTablesSocket())
        .remove(only: Set(addresses), mayBlock: true)
    } catch { throw HostNetworkError(error) }
  }

  /// Like `clean`, after removing the selected pinned addresses.
  static func unpin(where isSelected: (IPAddress) -> Bool) throws -> [String] {
    do {
      return try LeftoverRemover(sparing: InterfaceAddresses(owner: nil), NFTablesSocket())
        .unpin(where: isSelected)
    } catch { throw HostNetworkError(error) }
  }

  /// When one of these is readable, call `events()`. They never change.
  package var descriptors: [Int32] {
    [monitor.descriptor, clockSteps] + segments.descriptors
      + (ruleset.map { [$0.descriptor] } ?? [])
  }

  package func events() -> [HostNetworkEvent] {
    let frames = try? segments.receive()
    let changes = [monitor.takeChange(), ruleset?.takeChange() == true, frames == nil]
    var events: [HostNetworkEvent] = changes.contains(true) ? [.changed] : []
    var expirations: UInt64 = 0
    if read(clockSteps, &expirations, 8) < 0, errno == ECANCELED { events.append(.clockStepped) }
    for claim in frames?.claims ?? [] where !ownHardware.contains(claim.by) {
      events.append(.claimed(claim.address, by: claim.by))
    }
    for answer in frames?.answers ?? [] where !ownHardware.contains(answer.by) {
      events.append(.answered(answer.address, by: answer.by))
    }
    for probe in frames?.probes ?? [] where !ownHardware.contains(probe.by) {
      events.append(.probed(probe.address))
    }
    for (payload, link) in (try? segments.receiveHeartbeats()) ?? [] {
      events.append(.heartbeat(payload, link: link))
    }
    return events
  }

  package func now() -> Instant { BootClock.now() }
  package func wallClock() -> UInt64 { BootClock.wallTime / 1000 }

  // MARK: Observing

  package func observe() throws(HostNetworkError) -> HostObservation {
    do {
      let links = try addresses.links().map {
        var link = Link(
          index: $0.index, name: $0.name, hardware: $0.hardwareAddress,
          hasCarrier: $0.isUp && $0.hasCarrier)
        link.alternativeNames = $0.alternativeNames
        return link
      }
      ownHardware = Set(links.compactMap(\.hardware))
      let entries = try addresses.allExceptOtherGuards().compactMap { entry in
        IPNetwork(entry.address, length: Int(entry.prefixLength)).map {
          var address = HostObservation.Address($0, link: entry.interface, isManaged: entry.isOurs)
          address.isPinned = entry.isPinned
          return address
        }
      }
      ownSubnets = entries.filter { !$0.isManaged }.map(\.network)
      return HostObservation(links: links, addresses: entries)
    } catch { throw HostNetworkError(error) }
  }

  package func sysctl(_ key: String) throws(HostNetworkError) -> Int? {
    do { return try Sysctl.read(key) } catch { throw HostNetworkError(error) }
  }

  package func route(to address: IPAddress) throws(HostNetworkError) -> Int32? {
    // With policy routing, a subnet's route may apply only to packets from that subnet.
    let source = ownSubnets.filter { $0.contains(address) }.max { $0.length < $1.length }?.address
    do { return try addresses.outputInterface(to: address, from: source) } catch {
      throw HostNetworkError(error)
    }
  }

  package func defaultRoute(from source: IPAddress) throws(HostNetworkError) -> DefaultRoute? {
    do {
      return try addresses.defaultRoute(from: source).map { DefaultRoute(link: $0, gateway: $1) }
    } catch { throw HostNetworkError(error) }
  }

  package func neighbors(_ family: IPAddress.Family, on link: Link) throws(HostNetworkError) -> [(
    IPAddress, HardwareAddress
  )] {
    do { return try addresses.neighbors(family, on: link.index) } catch {
      throw HostNetworkError(error)
    }
  }

  package func limitation(hasTCPBalancer: Bool) -> String? {
    ruleset?.limitation(hasTCPBalancer: hasTCPBalancer)
  }

  package func balancerProblem(_ family: IPAddress.Family, isDirect: Bool) -> String? {
    balancers.problem(family, isDirect: isDirect)
  }

  package func areRulesIntact() throws(HostNetworkError) -> Bool {
    do { return try ruleset?.isIntact() ?? true } catch { throw HostNetworkError(error) }
  }

  package func firewallProblem(for traffic: ServiceTraffic) throws(HostNetworkError) -> String? {
    do { return try firewall.problem(for: traffic) } catch { throw HostNetworkError(error) }
  }

  // MARK: Changing

  package func setSysctl(_ key: String, to value: Int) throws(HostNetworkError) {
    do { try Sysctl.write(key, value) } catch { throw HostNetworkError(error) }
  }

  package func install(_ rules: [AddressRules], replacing: Bool) throws(HostNetworkError) {
    if rules.isEmpty, !replacing, ruleset == nil { return }
    let entries = rules.map {
      var entry = GuardRuleset.Entry(
        $0.address, isFullFence: $0.isFullFence, forwarding: $0.forwarding)
      entry.isPinned = $0.isPinned
      return entry
    }
    do { try requireRuleset().install(entries, replacing: replacing) } catch {
      throw HostNetworkError(error)
    }
  }

  package func openFences(_ leases: [(address: IPAddress, until: Instant)]) throws(HostNetworkError)
    -> [IPAddress]
  {
    flows.expectFlows(of: leases.lazy.map(\.address))
    do { return try requireRuleset().open(leases) } catch { throw HostNetworkError(error) }
  }

  package func closeFences(_ addresses: [IPAddress]) throws(HostNetworkError) {
    do { try ruleset?.close(addresses) } catch { throw HostNetworkError(error) }
  }

  package func add(_ address: IPAddress, to link: Link, lifetimeSeconds: UInt32)
    throws(HostNetworkError)
  {
    do {
      try addresses.add(address, to: (link.index, link.name), seconds: lifetimeSeconds)
    } catch { throw HostNetworkError("\(address) on \(link.name): \(error.message)") }
  }

  package func remove(_ address: IPAddress, from link: Int32) throws(HostNetworkError) {
    do { try addresses.remove(address, from: link) } catch { throw HostNetworkError(error) }
  }

  package func deleteTrackedFlows(of addresses: [IPAddress], held: [IPAddress])
    throws(HostNetworkError) -> Bool
  {
    do { return try flows.deleteFlows(of: Set(addresses), held: Set(held)) } catch {
      throw HostNetworkError(error)
    }
  }

  package func scanFlows() throws(HostNetworkError) -> [FlowScan]? {
    guard let scanner else { return [] }
    do { return try scanner.step() } catch { throw HostNetworkError(error) }
  }

  package func restoreFlows(_ overrides: [FlowOverride], of address: IPAddress)
    throws(HostNetworkError)
  {
    flows.expectFlows(of: [address] + (ruleset?.sources(of: address) ?? []))
    scanner?.nat.expectRestoredFlows(of: address)
    scanner?.prober.add(overrides, of: address)
    do {
      try ruleset?.restoreDirectFlows(overrides, of: address)
      try natRestorer?.restore(overrides, of: address)
    } catch { throw HostNetworkError(error) }
  }

  package func directProblem(of backend: PortForwardingRule.Target, on link: Link)
    throws(HostNetworkError) -> String?
  {
    do {
      return try directBackends.problem(of: backend.address, on: (link.index, link.name))
    } catch { throw HostNetworkError(error) }
  }

  package func removeLeftovers() throws(HostNetworkError) -> [String] {
    do { return try leftovers.remove(mayBlock: false) } catch { throw HostNetworkError(error) }
  }

  // MARK: Pins

  package func addPinned(_ address: IPAddress, to link: Link) throws(HostNetworkError) {
    flows.expectFlows(of: [address])
    do { try addresses.add(address, to: (link.index, link.name), seconds: nil) } catch {
      throw HostNetworkError("\(address) on \(link.name): \(error.message)")
    }
  }

  package func pinnedAddresses() throws(HostNetworkError) -> [IPAddress] {
    do { return try pins?.addresses() ?? [] } catch { throw HostNetworkError("\(error)") }
  }

  package func pinRecord(of address: IPAddress) throws(HostNetworkError) -> [UInt8] {
    do { return try requirePins().record(of: address) } catch { throw HostNetworkError("\(error)") }
  }

  package func storePinRecord(_ bytes: [UInt8]?, of address: IPAddress) throws(HostNetworkError) {
    do { try requirePins().store(bytes, of: address) } catch { throw HostNetworkError("\(error)") }
  }

  private func requirePins() throws(SystemError) -> PinDirectory {
    guard let pins else { throw SystemError(message: "this guard has no directory for pins") }
    return pins
  }

  // MARK: The network segment

  package func listen(for addresses: [(address: IPAddress, link: Link)]) throws(HostNetworkError) {
    let entries = Set(addresses.map { AddressOnInterface($0.address, on: $0.link.index) })
    do { try segments.listen(for: entries) } catch { throw HostNetworkError(error) }
  }

  /// Announces the address by ARP or neighbor advertisement, unless its nftables fence is closed.
  /// That is checked here, because these raw frames bypass the fence.
  package func announce(_ address: IPAddress, on link: Link) throws(HostNetworkError) {
    // The kernel's own advertisements get the Router flag from the same setting.
    let forwarding =
      address.family == .v6 ? try sysctl("net/ipv6/conf/\(link.name)/forwarding") : nil
    let isRouter = forwarding ?? 0 != 0
    do {
      try segments.announce(address, at: hardware(of: link), on: link.index, isRouter: isRouter) {
        ruleset?.isClosed(address) != true
      }
    } catch { throw HostNetworkError(error) }
  }

  package func probe(_ address: IPAddress, on link: Link) throws(HostNetworkError) {
    do {
      try segments.probe(address, from: hardware(of: link), on: link.index)
    } catch { throw HostNetworkError(error) }
  }

  package func solicit(
    _ address: IPAddress, at destination: HardwareAddress?, from source: IPAddress, on link: Link
  ) throws(HostNetworkError) {
    do {
      try segments.solicit(
        address, at: destination, from: source, hardware(of: link), on: link.index)
    } catch { throw HostNetworkError(error) }
  }

  package func broadcast(heartbeat: [UInt8], on link: Link) throws(HostNetworkError) {
    do {
      try segments.broadcast(heartbeat: heartbeat, from: hardware(of: link), on: link.index)
    } catch { throw HostNetworkError(error) }
  }

  package func resetConnections(of addresses: [IPAddress]) throws(HostNetworkError) {
    do { try TCPConnections.reset(to: Set(addresses)) } catch { throw HostNetworkError(error) }
  }

  package func tickle(_ flows: [Flow]) throws(HostNetworkError) {
    do { try TCPConnections.tickle(flows) } catch { throw HostNetworkError(error) }
  }

  private static func rulesetIfSupported(_ socket: NFTablesSocket) throws(NetworkError)
    -> GuardRuleset?
  {
    do { return try GuardRuleset(socket) } catch .unsupported { return nil }
  }

  private func requireRuleset() throws(NetworkError) -> GuardRuleset {
    guard let ruleset else { throw .unsupported("install the nftables fence") }
    return ruleset
  }

  private func hardware(of link: Link) throws(NetworkError) -> HardwareAddress {
    guard let hardware = link.hardware else { throw .notEthernet(link.name) }
    return hardware
  }
}

extension HostNetworkError {
  init(_ error: NetworkError) {
    let isUnsupported = if case .unsupported = error { true } else { false }
    self.init(error.message, isUnsupported: isUnsupported)
  }
}
