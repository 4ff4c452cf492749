internal import AdminSupport
internal import ClusterBootstrap
internal import Glibc

/// Controls Quoin's systemd units through systemctl.
enum SystemdController {
  static let unit = "quoin-kvnode.service"
  static let guardUnit = "quoin-vipguard.service"
  /// The Unix user that kvnode's systemd unit runs as.
  static let user = "quoin"
  /// The directories that kvnode's systemd unit may write to without a drop-in file.
  private static let usualDirectories = ["/var/lib/quoin", "/var/backups/quoin"]
  static let dropIn = "/etc/systemd/system/\(unit).d/50-directories.conf"

  /// Whether systemd is running, by the same test as sd_booted(3).
  static var isPresent: Bool { access("/run/systemd/system", F_OK) == 0 }

  /// Writes a systemd drop-in file that lets kvnode write to these directories and delays its start
  /// until they are mounted.
  static func allow(
    _ directories: [String], in transaction: NodeSetupUndoLog
  ) async throws(CommandFailure) {
    let paths = directories.filter { path in
      !usualDirectories.contains { path == $0 || path.hasPrefix($0 + "/") }
    }.joined(separator: " ")
    guard !paths.isEmpty || access(dropIn, F_OK) == 0 else { return }
    try await transaction.changeUnitFiles { () throws(CommandFailure) in
      if paths.isEmpty {
        try transaction.remove(dropIn)
      } else {
        try transaction.write(
          "# Written by kvctl setup.\n[Unit]\nRequiresMountsFor=\(paths)\n\n"
            + "[Service]\nReadWritePaths=\(paths)\n", to: dropIn)
      }
    }
  }

  /// Starts the node and returns once it is listening. On failure, throws with its last log line.
  /// - Parameters:
  ///   - restarting: restart the node if it is already running.
  ///   - monitor: an interruption ends the wait, but does not cancel the start.
  static func start(
    restarting: Bool, monitor: any ProgressMonitor = NoOpProgressMonitor()
  ) async throws(CommandFailure) {
    let startTime = time(nil)
    do throws(CommandFailure) {
      try await control([restarting ? "restart" : "start", unit], monitor: monitor)
    } catch {
      guard !monitor.isInterrupted else { throw error }
      let log = try? await ProgramOutput([
        "journalctl", "--quiet", "--identifier=kvnode", "--since=@\(startTime)", "--lines=1",
        "--output=cat",
      ])
      guard let line = log?.text, !line.isEmpty else { throw error }
      throw CommandFailure("the node failed to start: \(line.trimmingPrefix("kvnode: "))")
    }
  }

  static func stop() async throws(CommandFailure) { try await control("stop", unit) }

  /// A systemd unit's `ActiveState`, reduced to running, starting or stopped.
  enum UnitState { case active, activating, inactive }

  static func state(of unit: String) async throws(CommandFailure) -> UnitState {
    switch try await control(["show", "--property=ActiveState", "--value", "--", unit]) {
    case "active", "reloading": .active
    case "activating": .activating
    default: .inactive
    }
  }

  static func isEnabled(_ unit: String) async throws(CommandFailure) -> Bool {
    try await control(["show", "--property=UnitFileState", "--value", "--", unit]) == "enabled"
  }

  static func control(_ arguments: String...) async throws(CommandFailure) {
    try await control(arguments, monitor: NoOpProgressMonitor())
  }

  /// Runs systemctl and returns its output. Throws if the command fails.
  @discardableResult
  private static func control(
    _ arguments: [String], monitor: any ProgressMonitor = NoOpProgressMonitor()
  ) async throws(CommandFailure) -> String {
    let output = try await ProgramOutput(["systemctl"] + arguments, monitor: monitor)
    guard !output.succeeded else { return output.text }
    throw CommandFailure("systemctl \(arguments.joined(separator: " ")) failed: \(output.text)")
  }
}
