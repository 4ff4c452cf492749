import Backups
import EntryFormat
import KeyValueStore
import Logging
import NIOCore
import NodeRuntime
import PosixStorage
import RaftTypes
import WriteAheadLog

/// Gathers what the node applies for its backups, and runs the program that copies them. On the
/// node's event loop.
final class NodeBackups {
  /// The node's state; nil while it has none to rely on.
  var state: () -> (SnapshotDescriptor, StoreView)? = { nil }
  /// Hears when `fault` has changed.
  var tell: (String?) -> Void = { _ in }
  /// Why backups fail; nil: they do not.
  private(set) var fault: String?
  /// When the newest snapshot was begun, in seconds since 1970.
  var made: UInt64 { workers.report.made }

  private let settings: BackupSettings
  private let workers: BackupWorkers<PosixFileSystem>
  private let loop: any EventLoop
  private let log: Logger
  private var entries: [Entry] = []
  private var bytes = 0
  private var secondsLeft = 0
  private var next: Scheduled<Void>?
  private var copy: (run: Hook, files: Int, end: NIODeadline)?
  /// How many files there were when the program last began and succeeded.
  private var copied: Int?
  private var copyFault: String?

  init(_ settings: BackupSettings, _ disk: DiskIdentity, on loop: any EventLoop, log: Logger) {
    self.settings = settings
    self.loop = loop
    self.log = log
    let files = PosixFileSystem(root: settings.directory)
    // The node serves without it; the first backup says what is wrong.
    try? files.makeRoot()
    workers = BackupWorkers(
      BackupWriter(files, of: disk.node, in: disk.cluster), every: settings.every,
      keep: settings.keep)
  }

  func take(_ applied: [Entry]) {
    entries += applied
    for entry in applied { bytes += EntryFormat.size(of: entry) }
    if bytes >= Backups.Limits.logBytes { submit() }
  }

  /// Once a second from now on.
  func look() {
    secondsLeft -= 1
    if secondsLeft <= 0 { submit() }
    let report = workers.report
    runCommand(files: report.files)
    let now = report.fault ?? copyFault
    if let now, now != fault { log.error("backups to \(settings.directory) fail: \(now)") }
    if now == nil, fault != nil { log.notice("backups to \(settings.directory) work again") }
    if now != fault { tell(now) }
    fault = now
    next = loop.assumeIsolated().scheduleTask(in: .seconds(1)) { [weak self] in self?.look() }
  }

  /// Completes when the last entries are written, or a disk that hangs has had its time.
  func stop() -> EventLoopFuture<Void> {
    next?.cancel()
    copy?.run.kill()
    submit()
    let done = loop.makePromise(of: Void.self)
    workers.stop { done.succeed() }
    loop.scheduleTask(in: .seconds(3)) { done.succeed() }
    return done.futureResult
  }

  private func submit() {
    if let (end, view) = state() {
      workers.submit(entries, end, view)
      secondsLeft = Backups.Limits.logSeconds
    }
    (entries, bytes) = ([], 0)
  }

  private func runCommand(files: Int) {
    guard let command = settings.command else { return }
    if let running = copy {
      let outcome = running.run.outcome()
      guard outcome != nil || loop.now >= running.end else { return }
      if outcome == nil { running.run.kill() }
      if outcome == true { copied = running.files }
      let ending = outcome == nil ? "took more than an hour" : "did not exit with 0"
      copyFault = outcome == true ? nil : "\(command) \(ending)"
      copy = nil
    }
    // One that fails is tried again when files are written, not every second.
    guard files != copied, copyFault == nil || secondsLeft >= Backups.Limits.logSeconds - 1 else {
      return
    }
    do throws(SpawnFault) {
      copy = (try Hook(command, [settings.directory]), files, loop.now + .hours(1))
    } catch {
      copyFault = error.description
    }
  }
}
