internal import AdminSupport
internal import ChildProcesses
internal import ClusterBootstrap
internal import Glibc

/// systemd, where it runs.
enum ServiceManager {
  static let unit = "quoin-kvnode.service"
  /// Whom the unit runs as.
  static let user = "quoin"
  /// What the unit may write to without a drop-in.
  private static let usualDirectories = ["/var/lib/quoin", "/var/backups/quoin"]
  private static let dropInDirectory = "/etc/systemd/system/\(unit).d"
  static let dropIn = dropInDirectory + "/50-directories.conf"

  /// As sd_booted(3) finds out.
  static var isPresent: Bool { access("/run/systemd/system", F_OK) == 0 }

  /// Lets the unit write to these directories, and makes it wait for their mounts.
  static func allow(_ directories: [String]) async throws(CommandFailure) {
    let others = directories.filter { path in
      !usualDirectories.contains { path == $0 || path.hasPrefix($0 + "/") }
    }
    if others.isEmpty {
      guard unlink(dropIn) == 0 else { return }
    } else {
      let paths = others.joined(separator: " ")
      mkdir(dropInDirectory, 0o755)
      try ClusterCreation.write(
        "# Written by kvctl setup.\n[Unit]\nRequiresMountsFor=\(paths)\n\n"
          + "[Service]\nReadWritePaths=\(paths)\n", to: dropIn)
    }
    try await control("daemon-reload")
  }

  /// Returns once the node listens; throws its last log line if it does not.
  /// - Parameter restarting: also if it is running.
  static func start(restarting: Bool) async throws(CommandFailure) {
    let began = time(nil)
    do throws(CommandFailure) {
      try await control(restarting ? "restart" : "start", unit)
    } catch {
      let log = try? await run([
        "journalctl", "--quiet", "--identifier=kvnode", "--since=@\(began)", "--lines=1",
        "--output=cat",
      ])
      guard let line = log?.output, !line.isEmpty else { throw error }
      throw CommandFailure("the node failed to start: \(line.trimmingPrefix("kvnode: "))")
    }
  }

  static func stop() async throws(CommandFailure) { try await control("stop", unit) }

  /// Starts the node with the machine from now on.
  static func enable() async throws(CommandFailure) { try await control("enable", unit) }

  static func isInstalled(_ unit: String) async throws(CommandFailure) -> Bool {
    try await run(["systemctl", "cat", "--", unit]).succeeded
  }

  static func control(_ words: String...) async throws(CommandFailure) {
    let (succeeded, output) = try await run(["systemctl"] + words)
    guard !succeeded else { return }
    throw CommandFailure("systemctl \(words.joined(separator: " ")) failed: \(output)")
  }

  private static func run(
    _ words: [String]
  ) async throws(CommandFailure) -> (succeeded: Bool, output: String) {
    let log = "/run/kvctl-\(getpid()).log"
    defer { unlink(log) }
    let process: ChildProcess
    do throws(SpawnError) {
      process = try ChildProcess(Invocation(words), as: .daemon, log: log)
    } catch {
      throw CommandFailure(error.description)
    }
    while process.exitStatus() == nil { try? await Task.sleep(for: .milliseconds(20)) }
    let lines = ((try? Dialing.text(log)) ?? "").split(separator: "\n")
    return (process.exitStatus() == .exited(0), lines.joined(separator: " "))
  }
}
