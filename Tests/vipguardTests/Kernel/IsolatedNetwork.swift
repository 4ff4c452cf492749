import ClusterHarness
import LinuxNetwork
import NetworkTypes

/// Two network namespaces joined by a veth pair: a host with `eth0` and a neighbor with `peer0`.
struct IsolatedNetwork {
  static let isSupported = NetworkNamespace.isSupported

  private let neighbor: NetworkNamespace

  /// Runs `body` on a new thread in the host's namespace.
  static func run<Value: Sendable>(
    _ body: @escaping @Sendable (IsolatedNetwork) throws -> Value
  ) async throws -> Value {
    let (neighbor, host) = (try NetworkNamespace.create(), try NetworkNamespace.create())
    return try await host.withNewThread {
      try host.connect(neighbor, port: "eth0", interface: "peer0")
      guard try wait(upTo: 3000, for: { try NetworkInterface.named("eth0").hasCarrier }) else {
        throw HarnessError("eth0 has no carrier")
      }
      return try body(IsolatedNetwork(neighbor: neighbor))
    }
  }

  /// Runs `body` in the neighbor's namespace. Sockets opened there stay bound to it.
  func onNeighbor<Value>(_ body: () throws -> Value) throws -> Value {
    try neighbor.withThread { Result(catching: body) }.get()
  }

  /// Runs ip(8) in the namespace of this thread.
  static func ip(_ command: String) throws { try shell("ip " + command) }

  /// Runs a shell command in the namespace of this thread, and throws unless it succeeds.
  static func shell(_ command: String) throws { try ExternalCommand.sh(command) }

  static func wait(upTo milliseconds: Int, for condition: () throws -> Bool) rethrows -> Bool {
    try ConditionPoller.wait(milliseconds, until: condition)
  }
}
