import ChildProcesses
import NIOCore

/// Runs `backup.command` after the backup directory changes, one invocation at a time. The command
/// is repeated until it succeeds with no change to the directory since it started.
struct BackupCommandRunner {
  /// Counts the changes of the backup directory.
  struct BackupWriteCounts: Equatable {
    var files = 0
    var heartbeats = 0
  }

  /// Why the last run failed, or nil if it succeeded.
  private(set) var failure: String?

  private let program: String
  private let directory: String
  private var running: (process: ChildProcess, version: BackupWriteCounts, deadline: NIODeadline)?
  private var copied = BackupWriteCounts()
  private var lastRunEnd = NIODeadline.distantPast
  /// How long to wait before running `backup.command` if only the backup's heartbeat (timestamp)
  /// file has changed. The delay doubles while the cluster is idle, because the command may be
  /// expensive.
  private var idleDelay = Self.baseDelay
  /// How many more times `backup.command` may be started during shutdown. Nil before shutdown
  /// begins.
  private var attemptsLeft: Int?

  private static let baseDelay = TimeAmount.seconds(5)
  private static let timeout = TimeAmount.hours(1)

  init(_ program: String, directory: String) {
    self.program = program
    self.directory = directory
  }

  var isRunning: Bool { running != nil }

  /// Records the result of a finished run of the command, and starts a new run if one is due.
  mutating func poll(_ version: BackupWriteCounts, now: NIODeadline) {
    collect(now)
    guard !isRunning, version != copied, attemptsLeft != 0, now >= due(version) else { return }
    attemptsLeft? -= 1
    do throws(SpawnError) {
      running = (
        try ChildProcess(launching: ProcessInvocation([program, directory])), version,
        now + Self.timeout
      )
    } catch {
      (failure, lastRunEnd) = (error.description, now)
    }
  }

  /// Begins shutdown, given the final `version` of the backup directory. A command that is still
  /// copying an older version is killed after one second, to leave time to copy the final version.
  mutating func beginShutdown(_ version: BackupWriteCounts, now: NIODeadline) {
    attemptsLeft = 3
    if let run = running, run.version != version {
      running?.deadline = min(run.deadline, now + .seconds(1))
    }
  }

  /// Whether `backup.command` has either copied the final `version` of the backup directory or used
  /// up its attempts. Call this only after `beginShutdown`.
  func isFinished(_ version: BackupWriteCounts) -> Bool {
    !isRunning && (copied == version || attemptsLeft == 0)
  }

  /// Kills `backup.command` if it is running.
  /// - Returns: The reason that this `version` of the backup directory was not copied, or nil if it
  ///   was copied.
  mutating func abandon(_ version: BackupWriteCounts) -> String? {
    guard let run = running else {
      return copied == version
        ? nil : failure ?? "there was no time to run backup.command before the node shut down"
    }
    run.process.kill()
    running = nil
    return "\(program) did not finish in time and was killed, because the node is shutting down"
  }

  private func due(_ version: BackupWriteCounts) -> NIODeadline {
    if attemptsLeft != nil { return failure == nil ? lastRunEnd : lastRunEnd + .milliseconds(500) }
    if failure != nil { return lastRunEnd + Self.baseDelay * 2 }
    return version.files == copied.files ? lastRunEnd + idleDelay : lastRunEnd
  }

  private mutating func collect(_ now: NIODeadline) {
    guard let run = running else { return }
    switch run.process.exitStatus().map({ $0 == .exited(0) }) {
    case true?:
      idleDelay =
        run.version.files == copied.files ? min(idleDelay * 2, Self.timeout) : Self.baseDelay
      (copied, failure) = (run.version, nil)
    case false?:
      failure = run.process.launchError?.description ?? "\(program) did not exit with status 0"
    case nil:
      guard now >= run.deadline else { return }
      run.process.kill()
      if attemptsLeft == nil { failure = "\(program) took more than an hour and was killed" }
    }
    (running, lastRunEnd) = (nil, now)
  }
}
