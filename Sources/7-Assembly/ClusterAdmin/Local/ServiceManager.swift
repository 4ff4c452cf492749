internal import AdminSupport
internal import ChildProcesses
internal import Glibc

/// systemd, where it runs.
enum ServiceManager {
  static let unit = "quoin-kvnode.service"

  /// As sd_booted(3) finds out.
  static var isPresent: Bool { access("/run/systemd/system", F_OK) == 0 }

  /// Starts the node now, and with the machine from now on.
  static func startNode() async throws(CommandFailure) {
    let order = "systemctl enable --now \(unit)"
    let words = order.split(separator: " ").map(String.init)
    let process: ChildProcess
    do throws(SpawnError) {
      process = try ChildProcess(Invocation(words), as: .daemon, log: "/dev/null")
    } catch {
      throw CommandFailure(error.description)
    }
    while process.exitStatus() == nil { try? await Task.sleep(for: .milliseconds(20)) }
    guard process.exitStatus() == .exited(0) else {
      throw CommandFailure("'\(order)' failed: journalctl -u \(unit) says why")
    }
  }
}
