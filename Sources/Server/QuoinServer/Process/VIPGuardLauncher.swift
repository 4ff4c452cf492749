import AddressRuntime
import ChildProcesses
import Glibc
import GuardProtocol
import NetworkTypes

/// Starts the vipguard helper from the directory that contains kvnode. The helper runs in its own
/// session, so that it survives kvnode's exit and can release the node's floating IPs.
enum VIPGuardLauncher {
  /// Starts the vipguard helper for `user`, unless one is already listening on `socket`.
  ///
  /// - Parameter networks: the networks in which vipguard may add service addresses.
  static func ensureRunning(
    at socket: String, for user: uid_t, networks: [IPNetwork], vips: [IPAddress],
    warn: (String) -> Void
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
    let list = networks.map(\.description).joined(separator: ",")
    let arguments =
      ["--socket", socket, "--uid", "\(user)"] + (list.isEmpty ? [] : ["--networks", list])
    let limit = VIPNetworksOption.arguments(vips: vips, serviceNetworks: networks)
    if try start(program, arguments + limit, at: socket) { return }
    guard try start(program, arguments, at: socket) else {
      throw .unusable("vip.guard", reason: "\(program) rejects its options; see its log output")
    }
    warn("\(program) does not support --vip-networks, so it accepts any VIP; upgrade it")
  }

  /// Returns false if vipguard exits with a usage error.
  private static func start(_ program: String, _ arguments: [String], at socket: String)
    throws(StartError) -> Bool
  {
    let process: ChildProcess
    do throws(SpawnError) {
      process = try ChildProcess(ProcessInvocation([program] + arguments), as: .daemon)
    } catch {
      throw .unusable("vip.guard", reason: error.description)
    }
    for _ in 0..<200 {
      if VIPGuardConnection.isListening(at: socket) { return true }
      if let status = process.exitStatus() {
        if status == .exited(2) { return false }
        throw .unusable("vip.guard", reason: "\(program) has exited; see its log output")
      }
      usleep(10_000)
    }
    throw .unusable("vip.guard", reason: "\(program) was started but is not listening at \(socket)")
  }
}
