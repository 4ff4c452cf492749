import Determinism
import Glibc
import NetworkTypes

@testable import LinuxNetwork

/// A holder, a client, two backends with the documented settings, and a spare host.
final class DirectLab {
  let lab: NamespaceLab
  let vip: IPAddress
  private(set) var host: LabHost
  private(set) var holder: VIPHolder
  private var scanner: FlowScanner
  private let listeners: [TCPSocket]

  var client: LabHost { lab.hosts[1] }
  var backends: [LabHost] { Array(lab.hosts[2...3]) }
  var spare: LabHost { lab.hosts[4] }
  var family: String { vip.family == .v4 ? "ip" : "ip6" }

  static func run(_ text: String, _ body: @escaping @Sendable (DirectLab) throws -> Void)
    async throws
  {
    try await NamespaceLab.run(hosts: 5, text) { try body(DirectLab($0, $1)) }
  }

  private init(_ lab: NamespaceLab, _ vip: IPAddress) throws {
    (self.lab, self.vip, host) = (lab, vip, lab.hosts[0])
    listeners = try lab.hosts[2...3].map { backend in
      try backend.sh(
        """
        cd /proc/sys/net/ipv4/conf/all; echo 1 > arp_ignore; echo 2 > arp_announce
        echo 1 > rp_filter
        ip address add \(vip) dev lo \(vip.family == .v6 ? "preferred_lft 0" : "")
        """)
      return try backend.listen(on: vip, port: 80)
    }
    holder = try VIPHolder(vip, on: host)
    scanner = FlowScanner(holder.ruleset, holder.socket)
    try install(rule())
    try holder.open()
  }

  func check(_ condition: Bool, _ expectation: String, line: Int = #line) throws {
    try lab.check(condition, expectation, line: line)
  }

  /// - Parameter active: the indices in `targets` that share the buckets.
  func rule(targets: [Int] = [0, 1], active: [UInt8] = [0, 1], isUDP: Bool = false)
    -> PortForwardingRule
  {
    var rule = PortForwardingRule(
      port: 80, isUDP: isUDP, seed: 72,
      targets: targets.map { .init(backends[$0].address(like: vip), port: 80) },
      buckets: active.isEmpty ? [] : (0..<1024).map { active[$0 % active.count] })
    rule.isDirect = true
    return rule
  }

  func install(_ rules: PortForwardingRule..., replacing: Bool = false) throws {
    try holder.ruleset.install(
      [.init(vip, isFullFence: true, forwarding: rules)], replacing: replacing)
  }

  func connect(_ count: Int = 1) throws -> [LabConnection] {
    try (0..<count).map { _ in try LabConnection(from: client, to: vip, listeners[0], listeners[1])
    }
  }

  /// Whether a connection attempt gets neither an answer nor a reset.
  func isSilent() throws -> Bool {
    try client.withNamespace {
      let socket = TCPSocket(vip.family)
      return !socket.connect(to: vip, port: 80, within: 150) && !socket.wasRefused
    }
  }

  func isRefused(from host: LabHost) throws -> Bool {
    try host.withNamespace {
      let socket = TCPSocket(vip.family)
      return !socket.connect(to: vip, port: 80, within: 2000) && socket.wasRefused
    }
  }

  func scan() throws -> FlowScan {
    try host.withNamespace {
      for _ in 0..<10_000 { if let scan = try scanner.step()?.first { return scan } }
      throw NamespaceLab.SetupError(description: "the scan does not end")
    }
  }

  func counts() throws -> [UInt64] { try scan().backends.compactMap(\.traffic?.connections) }

  func failOver(to rule: PortForwardingRule, restoring overrides: [FlowOverride]) throws {
    try lab.unplug(host)
    (host, holder) = (spare, try VIPHolder(vip, on: spare))
    scanner = FlowScanner(holder.ruleset, holder.socket)
    try install(rule)
    try holder.ruleset.restoreDirectFlows(overrides, of: vip)
    try holder.open()
    try client.direct(vip, to: spare)
  }

  /// A UDP socket that is connected to the service on the client, and bound to it elsewhere.
  func datagramSocket(on host: LabHost) throws -> TCPSocket {
    try host.withNamespace {
      let type = Int32(SOCK_DGRAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue)
      let new = TCPSocket(
        accepted: socket(vip.family == .v4 ? AF_INET : AF_INET6, type, 0), vip.family)
      let isClient = host.number == client.number
      try check(
        isClient ? new.connect(to: vip, port: 80, within: 0) : new.bind(to: vip, port: 80),
        "the socket opens")
      return new
    }
  }
}
