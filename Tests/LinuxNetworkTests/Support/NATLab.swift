import Determinism
import Glibc
import NetworkTypes
import ProcessSupport

@testable import LinuxNetwork

/// Two hosts that can hold a load balancer, a client host with ten addresses, and a backend host
/// that listens on three ports. The backends have no route to the clients or the service address.
final class NATLab {
  let lab: NamespaceLab
  let vip: IPAddress
  let source: IPAddress
  let backend: IPAddress
  private(set) var host: LabHost
  private(set) var holder: VIPHolder
  private(set) var scanner: NATFlowScanner
  private var rules: [PortForwardingRule] = []
  private var listeners: [TCPSocket] = []

  static func run(_ family: IPAddress.Family, _ body: @escaping @Sendable (NATLab) throws -> Void)
    async throws
  {
    try await NamespaceLab.run(hosts: 4) { try body(NATLab($0, family)) }
  }

  static func address(_ network: Int, _ host: Int, _ family: IPAddress.Family) throws
    -> IPAddress
  {
    try NamespaceLab.require(
      IPAddress(family == .v4 ? "10.\(network).0.\(host)" : "fd\(network)::\(host)"))
  }

  private init(_ lab: NamespaceLab, _ family: IPAddress.Family) throws {
    (self.lab, host) = (lab, lab.hosts[0])
    (vip, source) = try (Self.address(77, 100, family), Self.address(78, 100, family))
    backend = try Self.address(78, 4, family)
    holder = try VIPHolder(vip, on: host)
    scanner = NATFlowScanner(holder.ruleset, holder.socket)
    func add(_ network: Int, _ host: Int) throws -> String {
      "address add \(try Self.address(network, host, family))"
        + (family == .v4 ? "/24 dev eth0" : "/64 dev eth0 nodad")
    }
    try lab.hosts[2].ip((10..<20).map { try add(77, $0) })
    try lab.hosts[3].ip("address flush dev eth0 scope global", add(78, 4))
    for host in lab.hosts[0...1] {
      try host.ip(add(78, host.number))
      try host.sh(VIPHolder.enableForwarding)
      // IPv6 cannot resolve neighbors for forwarded packets until duplicate address detection ends.
      try host.direct(backend, to: lab.hosts[3])
      for index in 10..<20 { try host.direct(Self.address(77, index, family), to: lab.hosts[2]) }
    }
    listeners = try (8080...8082).map { try lab.hosts[3].listen(on: backend, port: $0) }
    try install([rule()])
    try open()
  }

  /// A rule whose targets are ports 8080 to 8082, of which `active` get new connections.
  func rule(port: UInt16 = 80, isUDP: Bool = false, active: [UInt8] = [0, 1]) -> PortForwardingRule
  {
    var rule = PortForwardingRule(
      port: port, isUDP: isUDP, seed: 29, targets: (8080...8082).map { .init(backend, port: $0) },
      buckets: active.isEmpty ? [] : (0..<1024).map { active[$0 % active.count] })
    rule.source = source
    return rule
  }

  func install(_ rules: [PortForwardingRule]) throws {
    self.rules = rules
    try holder.ruleset.install(
      [.init(vip, isFullFence: true, forwarding: rules), .init(source, isFullFence: true)],
      replacing: false)
  }

  func failOver(restoring flows: [FlowOverride]) throws {
    try holder.ruleset.close([vip, source])
    host = lab.hosts[1]
    holder = try VIPHolder(vip, on: host)
    scanner = NATFlowScanner(holder.ruleset, holder.socket)
    try install(rules)
    try NATFlowRestorer(holder.ruleset, holder.socket).restore(flows, of: vip)
    try open()
  }

  func open() throws {
    try holder.addresses.add(source, to: holder.interface, seconds: 60)
    _ = try NamespaceLab.require(
      NamespaceLab.wait(upTo: 3000) {
        try holder.ruleset.open([vip, source].map { ($0, BootClock.now() + .seconds(50)) }).isEmpty
      })
    try lab.hosts[2].direct(vip, to: host)
    try lab.hosts[3].direct(source, to: host)
  }

  @discardableResult
  func scan() throws -> FlowScan {
    try host.withNamespace {
      for _ in 0..<1000 { if let scans = try scanner.step() { return scans.first ?? .init(vip) } }
      throw NamespaceLab.SetupError(description: "the scan does not finish")
    }
  }

  /// The socket of connection `index`. Ten consecutive ones have the same port.
  func client(_ index: Int, isUDP: Bool = false) throws -> TCPSocket {
    let address = try Self.address(77, 10 + index % 10, vip.family)
    return try bind(on: lab.hosts[2], address, UInt16(40_000 + index / 10), isUDP: isUDP)
  }

  func bind(on host: LabHost, _ address: IPAddress, _ port: UInt16, isUDP: Bool) throws -> TCPSocket
  {
    let type = Int32(
      (isUDP ? SOCK_DGRAM : SOCK_STREAM).rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue)
    let descriptor = try host.withNamespace {
      Glibc.socket(vip.family == .v4 ? AF_INET : AF_INET6, type, 0)
    }
    let socket = TCPSocket(accepted: descriptor, vip.family)
    try lab.check(socket.bindNonLocal(to: address, port: port), "the port is free")
    return socket
  }

  func connect(_ index: Int, port: UInt16 = 80) throws -> LabConnection {
    let socket = try client(index)
    try lab.check(socket.connect(to: vip, port: port, within: 3000), "client \(index) connects")
    return try LabConnection(socket, listeners)
  }

  func check(_ condition: Bool, _ expectation: String, line: Int = #line) throws {
    try lab.check(condition, expectation, line: line)
  }
}
