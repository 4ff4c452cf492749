import ClusterHarness
import Testing

/// A network namespace with 10.77.0.N/24 on `eth0`, which leads nowhere. It ends with this object
/// and the processes in it.
final class NetworkHost: Sendable {
  static let isSupported = NetworkNamespace.isSupported
  static let skipReason: Comment = "network namespaces need root"
  static let network = "10.77.0.0/24"

  private let cluster: Cluster
  private let namespace: NetworkNamespace

  init(_ number: Int, beside cluster: Cluster) async throws {
    self.cluster = cluster
    namespace = try .create()
    try namespace.connect(namespace, port: "peer0", addresses: ["10.77.0.\(number)/24"])
    try namespace.sh("echo 1 >/proc/sys/net/ipv4/ip_forward")
  }

  var commandPrefix: [String] { namespace.commandPrefix }

  /// Starts a command on this host. It may begin with environment variables, as for env(1).
  func launch(_ command: [String]) throws -> Cluster.RunningCommand {
    try cluster.launch("env", namespace.commandPrefix + ["env"] + command)
  }

  func run(_ command: [String]) async throws -> Cluster.CommandResult {
    try await launch(command).finish()
  }

  func has(_ address: String) async throws -> Bool {
    let listed = try await run(["ip", "-oneline", "address"])
    try #require(listed.code == 0, "\(listed.errors)")
    return listed.output.contains(" \(address)/")
  }
}
