import ClusterHarness
import Determinism
import Glibc
import NetworkTypes
import ProcessSupport

@testable import LinuxNetwork

/// A client, a load balancer with a firewall, and a backend. The thread stays in the balancer's
/// network namespace.
final class FirewallLab {
  enum Server: CaseIterable { case routedBackend, adjacentBackend, localBackend, host }

  let isIPv6: Bool
  let inspector = FirewallInspector(NFTablesSocket())
  private let hosts: [LabHost]
  private let socket = NFTablesSocket()
  private var clientPort: UInt16 = 20_000
  private var now = BootClock.now()

  static func has(_ program: String) -> Bool { access("/usr/sbin/\(program)", X_OK) == 0 }

  static func run<Result: Sendable>(
    isIPv6: Bool = false, _ body: @escaping @Sendable (FirewallLab) throws -> Result
  ) async throws -> Result {
    try await NamespaceLab.run(hosts: 3) { lab in
      try lab.hosts[1].withNamespace { try body(FirewallLab(lab.hosts, isIPv6: isIPv6)) }
    }
  }

  private init(_ hosts: [LabHost], isIPv6: Bool) throws {
    (self.hosts, self.isIPv6) = (hosts, isIPv6)
    let (vip, suffix) = (address(77, 100), isIPv6 ? "/64 nodad" : "/24")
    try hosts[1].namespace.connect(hosts[2].namespace, port: "eth1", interface: "eth1")
    try hosts[1].ip("address add \(vip)\(suffix) dev eth0")
    // With one MAC address and no neighbor discovery, only the service's packets need to pass.
    for host in hosts.dropFirst() {
      try host.ip(
        "link set eth1 address 02:00:00:00:01:00 arp off",
        "address add \(address(78, host.number))\(suffix) dev eth1")
    }
    for host in hosts {
      try host.ip(
        ["link set eth0 address 02:00:00:00:00:0\(host.number)"]
          + [(1, 1), (3, 3), (100, 2)].map {
            "neighbour replace \(address(77, $0)) lladdr 02:00:00:00:00:0\($1) dev eth0"
          })
    }
    try hosts[2].withNamespace {
      try shell("ip -\(isIPv6 ? 6 : 4) rule add from \(address(78, 3)) table 7")
      try shell("ip route add \(vip) dev eth1 table 7")
    }
    try shell("cd /proc/sys/net; echo 1 > ipv4/ip_forward; echo 1 > ipv6/conf/all/forwarding")
    try reset()
    for server in Server.allCases {
      _ = try NamespaceLab.require(
        NamespaceLab.wait(upTo: 5000) { try passes(traffic(to: server), expected: false) })
    }
  }

  var family: String { isIPv6 ? "ip6" : "ip" }

  func address(_ network: Int, _ host: Int) -> String {
    isIPv6 ? "fd\(network)::\(host)" : "10.\(network).0.\(host)"
  }

  func traffic(to server: Server, isUDP: Bool = false) throws -> ServiceTraffic {
    let (port, backends): (UInt16, [String]) =
      switch server {
      case .routedBackend: (80, [address(78, 3)])
      case .adjacentBackend: (81, [address(77, 3)])
      case .localBackend: (82, [address(77, 2)])
      case .host: (7379, [])
      }
    return try traffic(port: port, isUDP: isUDP, backends: backends)
  }

  func traffic(port: UInt16, isUDP: Bool = false, backends: [String]) throws -> ServiceTraffic {
    ServiceTraffic(
      to: try NamespaceLab.require(IPAddress(address(77, 100))), port: port, isUDP: isUDP,
      on: "eth0", backends: backends.compactMap { IPAddress($0) }.map { .init($0, port: 8080) })
  }

  /// Replaces all nftables rules with those of a load balancer and the given ones.
  func reset(adding rules: String = "") throws {
    let translations = [(80, 78, 3), (81, 77, 3), (82, 77, 2)].map {
      "meta l4proto { tcp, udp } th dport \($0) dnat to "
        + (isIPv6 ? "[\(address($1, $2))]:8080;" : "\(address($1, $2)):8080;")
    }
    try shell(
      """
      nft -f - <<'END'
      flush ruleset
      table \(family) quoin_lab {
        chain a { type nat hook prerouting priority -100; \(translations.joined()) }
        chain b {
          type nat hook postrouting priority 100; ct status dnat snat to \(address(77, 100))
        }
      }
      \(rules)
      END
      """)
  }

  /// Runs a script in the calling thread's namespace.
  func shell(_ script: String) throws { try ExternalCommand.sh(script) }

  /// Calls the inspector once, after advancing its clock.
  func poll(_ traffic: ServiceTraffic, after delay: TimeSpan = .milliseconds(500)) -> Result<
    String?, NetworkError
  > {
    now = now + delay
    return Result { () throws(NetworkError) in try inspector.problem(for: traffic, at: now) }
  }

  /// The first result of a new inspector. An unoptimized build needs several calls.
  func problem(_ traffic: ServiceTraffic) throws -> String? {
    let inspector = FirewallInspector(socket)
    for _ in 0..<5000 {
      now = now + Limits.Firewall.window
      do { return try inspector.result(for: traffic, at: now) } catch {
        guard error == FirewallInspector.inProgress else { throw error }
      }
    }
    throw FirewallInspector.inProgress
  }

  /// Runs the suggested commands until no problem is reported, and returns the messages. Throws on
  /// a false alarm or a command without effect and, if `isExact`, on a miss.
  func repair(_ traffic: ServiceTraffic, isExact: Bool = true) throws -> [String] {
    var messages: [String] = []
    while let message = try problem(traffic) {
      guard try !passes(traffic, expected: false), !messages.contains(message) else {
        throw NamespaceLab.SetupError(description: "wrong: \(message), after \(messages)")
      }
      messages.append(message)
      try shell(String(NamespaceLab.require(message.split(separator: "; run: ").dropFirst().first)))
    }
    guard try !isExact || passes(traffic, expected: true) else {
      throw NamespaceLab.SetupError(description: "missed a drop, after \(messages)")
    }
    return messages
  }

  /// Whether a real connection or datagram reaches the server. `expected` only sets the timeout:
  /// the kernel normally delivers a packet before the call that sent it returns.
  func passes(_ traffic: ServiceTraffic, expected: Bool) throws -> Bool {
    let target = traffic.backends.first ?? .init(traffic.address, port: traffic.port)
    let (server, timeout) = (hosts[traffic.port < 82 ? 2 : 1], Int32(expected ? 2000 : 10))
    func open(on host: LabHost) throws -> TCPSocket {
      let type = Int32((traffic.isUDP ? SOCK_DGRAM : SOCK_STREAM).rawValue)
      let flags = Int32(SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue)
      let descriptor = try host.withNamespace {
        Glibc.socket(isIPv6 ? AF_INET6 : AF_INET, type | flags, 0)
      }
      // A closed socket must not retransmit into a later probe.
      var abort = linger(l_onoff: 1, l_linger: 0)
      setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &abort, socklen_t(MemoryLayout<linger>.size))
      return TCPSocket(accepted: descriptor, target.address.family)
    }
    let (listener, client) = (try open(on: server), try open(on: hosts[0]))
    defer { withExtendedLifetime((listener, client)) {} }
    // A new port for each probe avoids the connection tracking entries of earlier ones.
    clientPort += 1
    guard listener.bindNonLocal(to: target.address, port: target.port),
      traffic.isUDP || listener.listen(),
      client.bind(to: .unspecified(target.address.family), port: clientPort)
    else { throw NamespaceLab.SetupError(description: "cannot bind: errno \(errno)") }
    return client.connect(to: traffic.address, port: traffic.port, within: timeout)
      && client.send("request") && listener.isReady(for: POLLIN, within: timeout)
  }
}
