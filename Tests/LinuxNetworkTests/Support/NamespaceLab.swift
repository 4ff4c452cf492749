import ClusterHarness
import Determinism
import Glibc
import LinuxNetwork
import NetworkTypes
import ProcessSupport

/// A network segment of a few hosts in network namespaces owned by this process. It uses the real
/// kernel, is invisible from outside, and disappears with its last descriptor, even after a crash.
///
/// Host N has 10.77.0.N and fd77::N on its `eth0`. All hosts are attached to one bridge.
final class NamespaceLab {
  struct SetupError: Error, CustomStringConvertible {
    let description: String
  }

  private let bridge: NetworkNamespace
  let hosts: [LabHost]

  static let isSupported = NetworkNamespace.isSupported

  /// False when the kernel has no nf_tables, or not its inet and arp families.
  static func supportsNFTables() async throws -> Bool {
    do {
      return try await run(hosts: 1) { lab in
        try lab.hosts[0].withNamespace {
          guard let address = IPAddress("10.77.0.100") else { return false }
          try GuardRuleset(NFTablesSocket()).install(
            [.init(address, isFullFence: true)], replacing: true)
          return true
        }
      }
    } catch NetworkError.unsupported {
      return false
    }
  }

  private init(hostCount: Int, bridge: NetworkNamespace) throws {
    self.bridge = bridge
    hosts = try (0..<hostCount).map { LabHost(number: $0 + 1, namespace: try .create()) }
    try bridge.addBridge("br0", options: "mcast_snooping 0")
    for host in hosts {
      // The generated link-local address is tentative for one or two seconds. Without another, the
      // host could not resolve the next hop of a forwarded packet until then.
      let number = host.number
      try bridge.connect(
        host.namespace, port: "port\(number)", bridge: "br0",
        addresses: ["fe80::\(number)/64", "10.77.0.\(number)/24", "fd77::\(number)/64"])
    }
    // Links and routes become usable some time after ip(8) returns.
    for (one, other) in zip(hosts, hosts.dropFirst()) {
      for address in other.addresses {
        let isReachable = try Self.wait(upTo: 3000) { try one.canReach(address) }
        guard isReachable != nil else {
          throw SetupError(description: "\(address) is not reachable")
        }
      }
    }
  }

  /// Runs `body` with a lab of `hosts` hosts. It uses a dedicated thread so that entering a
  /// namespace does not affect other tasks.
  static func run<Result: Sendable>(
    hosts: Int, _ body: @escaping @Sendable (NamespaceLab) throws -> Result
  ) async throws -> Result {
    let bridge = try NetworkNamespace.create()
    return try await bridge.withNewThread {
      try body(NamespaceLab(hostCount: hosts, bridge: bridge))
    }
  }

  /// Also parses an address for `body`.
  static func run(
    hosts: Int, _ address: String,
    _ body: @escaping @Sendable (NamespaceLab, IPAddress) throws -> Void
  ) async throws {
    try await run(hosts: hosts) { try body($0, require(IPAddress(address))) }
  }

  /// Simulates unplugging the host's cable. Its interface stays administratively up.
  func unplug(_ host: LabHost) throws { try bridge.ip(["link set port\(host.number) down"]) }
  func plug(_ host: LabHost) throws { try bridge.ip(["link set port\(host.number) up"]) }

  /// Gives the host another interface on the same segment.
  func addInterface(_ name: String, to host: LabHost) throws {
    try bridge.connect(host.namespace, port: "second\(host.number)", bridge: "br0", interface: name)
  }

  /// Unwraps `value` or throws. `#require` cannot find the current test from a dedicated thread.
  static func require<Value>(_ value: Value?) throws -> Value {
    guard let value else { throw SetupError(description: "there is no \(Value.self)") }
    return value
  }

  /// Throws unless `condition` holds, for the same reason.
  func check(_ condition: Bool, _ expectation: String, line: Int = #line) throws {
    if !condition { throw SetupError(description: "line \(line): expected that \(expectation)") }
  }

  /// Polls until `condition` holds. Returns the elapsed milliseconds, or nil on timeout.
  static func wait(
    upTo milliseconds: UInt64, for condition: () throws -> Bool
  ) rethrows -> UInt64? {
    let start = BootClock.now()
    while true {
      if try condition() { return BootClock.now().since(start).milliseconds }
      if BootClock.now().since(start).milliseconds >= milliseconds { return nil }
      usleep(2000)
    }
  }
}
