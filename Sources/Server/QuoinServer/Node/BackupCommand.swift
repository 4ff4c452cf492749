import ChildProcesses
import NIOCore

/// Decides when `backup.command` runs: one run at a time, until one that began after the last
/// change of the directory has succeeded.
struct BackupCommand {
  /// Counts the changes of the backup directory.
  struct Version: Equatable {
    var files = 0
    var heartbeats = 0
  }

  /// Why the last run failed; nil: it did not.
  private(set) var failure: String?

  private let program: String
  private let directory: String
  private var running: (process: ChildProcess, version: Version, deadline: NIODeadline)?
  private var copied = Version()
  private var ended = NIODeadline.distantPast
  /// How long a change of the heartbeat alone waits. It doubles while the cluster is idle, so that
  /// an expensive command does not run all day for nothing.
  private var idlePause = Self.pause
  /// Runs that may still be started; nil until the node stops.
  private var attemptsLeft: Int?

  private static let pause = TimeAmount.seconds(5)
  private static let timeout = TimeAmount.hours(1)

  init(_ program: String, directory: String) {
    self.program = program
    self.directory = directory
  }

  var isRunning: Bool { running != nil }

  /// Collects a run that has ended, and starts one if it is due.
  mutating func poll(_ version: Version, now: NIODeadline) {
    collect(now)
    guard !isRunning, version != copied, attemptsLeft != 0, now >= due(version) else { return }
    attemptsLeft? -= 1
    do throws(SpawnError) {
      running = (
        try ChildProcess(Invocation([program, directory]), as: .task), version, now + Self.timeout
      )
    } catch {
      (failure, ended) = (error.description, now)
    }
  }

  /// The node stops, and `version` is final. A run that began before it gets a second to end by
  /// itself; the time that is left is for one that copies everything.
  mutating func hurry(_ version: Version, now: NIODeadline) {
    attemptsLeft = 3
    if let run = running, run.version != version {
      running?.deadline = min(run.deadline, now + .seconds(1))
    }
  }

  /// After `hurry`: whether there is nothing more to wait for.
  func isFinished(_ version: Version) -> Bool {
    !isRunning && (copied == version || attemptsLeft == 0)
  }

  /// Ends a run that is under way.
  /// - Returns: why `version` was not copied; nil: it was.
  mutating func abandon(_ version: Version) -> String? {
    guard let run = running else {
      return copied == version
        ? nil : failure ?? "there was no time to run backup.command before the node shut down"
    }
    run.process.kill()
    running = nil
    return "\(program) did not finish in time and was killed, because the node is shutting down"
  }

  private func due(_ version: Version) -> NIODeadline {
    if attemptsLeft != nil { return failure == nil ? ended : ended + .milliseconds(500) }
    if failure != nil { return ended + Self.pause * 2 }
    return version.files == copied.files ? ended + idlePause : ended
  }

  private mutating func collect(_ now: NIODeadline) {
    guard let run = running else { return }
    switch run.process.exitStatus().map({ $0 == .exited(0) }) {
    case true?:
      idlePause = run.version.files == copied.files ? min(idlePause * 2, Self.timeout) : Self.pause
      (copied, failure) = (run.version, nil)
    case false?: failure = "\(program) did not exit with status 0"
    case nil:
      guard now >= run.deadline else { return }
      run.process.kill()
      if attemptsLeft == nil { failure = "\(program) took more than an hour and was killed" }
    }
    (running, ended) = (nil, now)
  }
}
