import ChildProcesses
import Glibc
import NetworkTypes

/// The guard, when it is this process that starts it: beside its own program, in a session of its
/// own, so that it outlives kvnode and lets go for it.
enum GuardProcess {
  /// Starts a guard for `user`, unless one listens there already.
  ///
  /// - Parameter networks: where it may put service addresses.
  static func ensure(
    at socket: String, for user: uid_t, networks: [IPNetwork]
  ) throws(StartFault) {
    if GuardLink.answers(at: socket) { return }
    guard let program = Executable.neighbour("vipguard"), Executable.isThere(program) else {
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
      let words = [program, "--socket", socket, "--uid", "\(user)"]
      process = try ChildProcess(
        Invocation(words + (list.isEmpty ? [] : ["--networks", list])), as: .daemon)
    } catch {
      throw .unusable("vip.guard", reason: error.description)
    }
    for _ in 0..<200 {
      if GuardLink.answers(at: socket) { return }
      guard process.exitStatus() == nil else {
        throw .unusable("vip.guard", reason: "\(program) has exited; see its log output")
      }
      usleep(10_000)
    }
    throw .unusable("vip.guard", reason: "\(program) was started but is not listening at \(socket)")
  }
}
