internal import AdminSupport
internal import ClusterBootstrap
internal import Glibc

/// Controls Quoin's systemd units through systemctl.
package enum SystemdController {
  static let unit = "quoin-kvnode.service"
  static let guardUnit = "quoin-vipguard.service"
  /// The Unix user that kvnode's systemd unit runs as.
  static let user = "quoin"
  /// The directories that kvnode's systemd unit may write to without a drop-in file.
  private static let defaultWritableDirectories = ["/var/lib/quoin", InstalledNode.backups]
  static let dropIn = "/etc/systemd/system/\(unit).d/50-directories.conf"

  /// Whether systemd is running, by the same test as sd_booted(3).
  static var isPresent: Bool { access("/run/systemd/system", F_OK) == 0 }

  /// Writes the drop-in that lets kvnode write to these directories, or removes one that it does
  /// not need.
  static func allow(data: String, backups: String?, in transaction: NodeSetupUndoLog)
    async throws(CommandFailure)
  {
    let text = dropInText(data: data, backups: backups, isMounted: isOnOwnFileSystem)
    guard text != nil || access(dropIn, F_OK) == 0 else { return }
    try await transaction.changeUnitFiles { () throws(CommandFailure) in
      if let text {
        try transaction.write(text, to: dropIn)
      } else {
        try transaction.remove(dropIn)
      }
    }
  }

  /// The node waits for the mount of its data, but never for that of its backups. Even an optional
  /// `ReadWritePaths=` would: systemd looks the path up, which blocks on an automount or a silent
  /// file server. So file permissions alone then decide what the node may write outside /usr and
  /// /etc.
  static func dropInText(data: String, backups: String?, isMounted: (String) -> Bool) -> String? {
    func isWithin(_ parents: [String], _ path: String) -> Bool {
      parents.contains { (path + "/").hasPrefix($0 + "/") }
    }
    var (unit, service) = ([String](), [String]())
    if let backups, !isWithin(defaultWritableDirectories, backups) || isMounted(backups) {
      service += ["ProtectSystem=full", "ReadWritePaths="]
      if isWithin(["/usr", "/etc", "/boot"], backups) { service += ["ReadWritePaths=-\(backups)"] }
    }
    if !isWithin(defaultWritableDirectories, data) {
      unit += ["RequiresMountsFor=\(data)"]
      service += ["ReadWritePaths=\(data)"]
    }
    let lines = ["# Written by kvctl setup.", "[Unit]"] + unit + ["", "[Service]"] + service
    return service.isEmpty ? nil : lines.joined(separator: "\n") + "\n"
  }

  private static func isOnOwnFileSystem(_ path: String) -> Bool {
    var (own, system) = (stat(), stat())
    return stat(path, &own) == 0 && stat("/var", &system) == 0 && own.st_dev != system.st_dev
  }

  /// Starts the node and returns once it is listening. On failure, throws with its last log line.
  /// - Parameter monitor: an interruption ends the wait, but does not cancel the start.
  static func start(monitor: any ProgressMonitor = NoOpProgressMonitor())
    async throws(CommandFailure)
  {
    let startTime = time(nil)
    do throws(CommandFailure) { try await control(["start", unit], monitor: monitor) } catch {
      let log = monitor.isInterrupted ? [] : await log(since: startTime)
      guard let line = log.last(where: { $0.hasPrefix("kvnode: ") }) ?? log.last else {
        throw error
      }
      throw CommandFailure("the node failed to start: \(line.trimmingPrefix("kvnode: "))")
    }
  }

  /// The node's last lines in the journal. Empty if they cannot be read.
  static func log(since start: Int? = nil) async -> [String] {
    // Given both options, some versions print the first lines instead of the last.
    let range = start.map { "--since=@\($0)" } ?? "--lines=50"
    let command = ["journalctl", "--quiet", "--identifier=kvnode", "--output=cat", range]
    return (try? await ProgramOutput.lines(of: command)) ?? []
  }

  /// Whether systemd has a restart job for the node's unit, as opposed to a plain stop. A later
  /// stop request replaces that job. Nil if systemctl fails.
  package static var isRestarting: Bool? {
    get async {
      let jobs = try? await ProgramOutput.lines(of: ["systemctl", "list-jobs", "--no-legend", unit])
      return jobs?.contains { $0.split(separator: " ").contains("restart") }
    }
  }

  /// Whether the machine is shutting down, or nil if that is unknown. Also queries logind, which
  /// waits for shutdown inhibitors after `reboot` returns and only then notifies systemd.
  static var isShuttingDown: Bool? {
    get async {
      guard isPresent else { return false }
      let state = try? await ProgramOutput(
        ["systemctl", "is-system-running"], timeout: Limits.reportTimeout)
      // Most states have a nonzero exit status, so only the text tells them from a failure.
      let awake = ["initializing", "starting", "running", "degraded", "maintenance"]
      guard let text = state?.text, awake.contains(text) else {
        return state?.text == "stopping" ? true : nil
      }
      let login = "org.freedesktop.login1"
      let delayed = try? await ProgramOutput.lines(of: [
        "busctl", "--auto-start=no", "get-property", login, "/org/freedesktop/login1",
        login + ".Manager", "PreparingForShutdown",
      ])
      return delayed == ["b true"]
    }
  }

  package static var hasScheduledShutdown: Bool {
    access("/run/systemd/shutdown/scheduled", F_OK) == 0
  }

  /// Stops the node. The unit waits for the restart lock (`RestartTurn`) only if systemd cannot
  /// report whether this is a stop or a restart.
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
  static func control(
    _ arguments: [String], monitor: any ProgressMonitor = NoOpProgressMonitor()
  ) async throws(CommandFailure) -> String {
    let output = try await ProgramOutput(["systemctl"] + arguments, monitor: monitor)
    guard !output.succeeded else { return output.text }
    throw CommandFailure("systemctl \(arguments.joined(separator: " ")) failed: \(output.text)")
  }
}
