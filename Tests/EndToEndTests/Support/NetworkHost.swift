import Glibc
import Testing

/// A network namespace with 10.77.0.N/24 on `eth0`, which leads nowhere. It ends with this object
/// and the processes in it.
final class NetworkHost: Sendable {
  static let isSupported = geteuid() == 0 && access("/proc/self/ns/net", R_OK) == 0
  static let skipReason: Comment = "network namespaces need root"
  static let network = "10.77.0.0/24"

  private let cluster: Cluster
  private let holder: ChildProcess

  init(_ number: Int, beside cluster: Cluster) async throws {
    self.cluster = cluster
    let log = "\(cluster.scratch.path)/host\(number).log"
    let script = """
      ip link add eth0 type veth peer name peer0
      for link in lo eth0 peer0; do ip link set $link up; done
      ip address add 10.77.0.\(number)/24 dev eth0
      echo 1 >/proc/sys/net/ipv4/ip_forward
      echo ready
      exec sleep 300
      """
    let process = try ChildProcess(
      "/usr/bin/env", ["unshare", "--net", "sh", "-ec", script], output: log, errors: log)
    holder = process
    _ = try await eventually("host \(number) is ready") { () -> Bool? in
      try #require(process.poll() == nil, "\(TestDirectory.text(log))")
      return TestDirectory.text(log).contains("ready") ? true : nil
    }
  }

  /// Starts a command on this host. It may begin with environment variables, as for env(1).
  func launch(_ command: [String]) throws -> Cluster.RunningCommand {
    try cluster.launch(
      "/usr/bin/env", ["nsenter", "--target", "\(holder.pid)", "--net", "env"] + command)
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
