import AddressRuntime
import ChildProcesses
import Glibc
import NetworkTypes

/// Starts the vipguard helper from the directory that contains kvnode. The helper runs in its own
/// session, so that it survives kvnode's exit and can release the node's floating IPs.
enum VIPGuardLauncher {
  /// Starts the vipguard helper for `user`, unless one is already listening on `socket`.
  ///
  /// - Parameter networks: the networks in which vipguard may add service addresses.
  static func ensureRunning(
    at socket: String, for user: uid_t, networks: [IPNetwork]
  ) throws(StartError) {
    if VIPGuardConnection.isListening(at: socket) { return }
    guard let program = ExecutableLocator.sibling("vipguard"),
      ExecutableLocator.isExecutable(program)
    else {
      throw .unusable(
        "vip.guard",
        reason: """
          no vipguard listens at \(socket), and none is installed next to kvnode; start \
          vipguard, or install it in the same directory as kvnode
          """)
    }
    let process: ChildProcess
    do throws(SpawnError) {
      let list = networks.map(\.description).joined(separator: ",")
      let arguments = [program, "--socket", socket, "--uid", "\(user)"]
      process = try ChildProcess(
        ProcessInvocation(arguments + (list.isEmpty ? [] : ["--networks", list])), as: .daemon)
    } catch {
      throw .unusable("vip.guard", reason: error.description)
    }
    for _ in 0..<200 {
      if VIPGuardConnection.isListening(at: socket) { return }
      guard process.exitStatus() == nil else {
        throw .unusable("vip.guard", reason: "\(program) has exited; see its log output")
      }
      usleep(10_000)
    }
    throw .unusable("vip.guard", reason: "\(program) was started but is not listening at \(socket)")
  }
}
