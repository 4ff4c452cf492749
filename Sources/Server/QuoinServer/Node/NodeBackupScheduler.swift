import Backups
import ClientProtocol
internal import ClientServices
internal import Determinism
import EntryFormat
import KeyValueStore
import Logging
import LoopEnvironment
import NIOCore
import NodeRuntime
import PosixStorage
import RaftTypes
import WriteAheadLog

/// Collects applied entries and schedules the writing and copying of backups. Confined to the
/// node's event loop.
final class NodeBackupScheduler {
  /// Returns a snapshot of the node's store to back up, or nil while the store is invalid.
  var state: () -> (SnapshotDescriptor, StoreView)? = { nil }
  var failureChanged: (String?) -> Void = { _ in }
  weak var gateway: ClientAPIBackend?
  /// Why backups are failing, or nil if they work.
  private(set) var failure: String?
  /// When the newest snapshot was begun, in seconds since 1970.
  var lastSnapshotTime: UInt64 { workers.report.snapshotTime }

  private let directory: String
  private let workers: BackupWorkers<PosixFileSystem>
  private let memoryLimit: UInt64
  private let loop: any EventLoop
  private let log: Logger
  private var command: BackupCommandRunner?
  private var entries: [Entry] = []
  private var bytes = 0
  private var secondsLeft = 0
  private var next: Scheduled<Void>?
  /// The node has applied every write that was committed before this time.
  private var confirmed: LogTime?
  private var secondsUnconfirmed = 0
  private var isConfirming = false

  init(
    _ settings: BackupSettings, _ disk: DiskIdentity, memoryLimit: UInt64, on loop: any EventLoop,
    log: Logger
  ) {
    directory = settings.directory
    self.memoryLimit = memoryLimit
    self.loop = loop
    self.log = log
    command = settings.command.map { BackupCommandRunner($0, directory: settings.directory) }
    let files = PosixFileSystem(root: settings.directory)
    workers = BackupWorkers(
      files, of: disk.node, in: disk.cluster, every: settings.every, keep: settings.keep, log: log
    ) {
      // The first backup reports a directory that is still missing.
      try? files.makeRoot()
    }
  }

  func append(_ applied: [Entry]) {
    entries += applied
    for entry in applied { bytes += EntryFormat.size(of: entry) }
    if bytes >= Backups.Limits.logBytes { submit() }
  }

  /// Makes the backup start over with a full snapshot. Called when this node's store has diverged
  /// from the majority's, because the snapshot and hashes already backed up may be wrong too.
  func invalidate() {
    confirmed = nil
    workers.invalidateChain("this node's key-value state differed from that of the majority")
  }

  /// Runs periodic backup work and reschedules itself every second.
  func tick() {
    secondsLeft -= 1
    if secondsLeft <= 0 { submit() }
    confirm()
    command?.poll(version, now: loop.now)
    let stale = secondsUnconfirmed > Backups.Limits.unconfirmedSeconds ? Self.staleCause : nil
    let currentFailure = workers.report.failure ?? command?.failure ?? stale
    if let currentFailure, currentFailure != failure {
      log.error("backups to \(directory) are failing: \(currentFailure)")
    }
    if currentFailure == nil, failure != nil { log.notice("backups to \(directory) work again") }
    if currentFailure != failure { failureChanged(currentFailure) }
    failure = currentFailure
    // Schedule the next tick 5 ms after the next full wall-clock second, so that its linearizable
    // read (see `confirm()`) covers all writes of the preceding second.
    let wait = 1005 - Int64(BackupBatch.wallClock.milliseconds % 1000)
    next = loop.scheduleTimer(in: .milliseconds(wait)) { [weak self] in
      self?.tick()
    }
  }

  /// Stops the backups. The future completes when the remaining entries have been written and
  /// `backup.command` has copied them, or when the shutdown timeout expires.
  func stop() -> EventLoopFuture<Void> {
    next?.cancel()
    let seconds = Int64(Backups.Limits.stopSeconds)
    let deadline = loop.now + .seconds(seconds)
    let written = loop.makePromise(of: Bool.self)
    workers.stop(after: takeBatch()) { written.succeed(true) }
    // Wait for the backup writer for only half of the shutdown timeout, so that `backup.command`
    // has time to copy the files written so far.
    loop.scheduleTask(in: .seconds(seconds / 2)) { written.succeed(false) }
    let done = loop.makePromise(of: Void.self)
    written.futureResult.assumeIsolated().whenSuccess { isWritten in
      if let cause = isWritten
        ? self.workers.report.failure
        : "writing the backup files took too long while the node was shutting down"
      {
        self.log.error("the last backup to \(self.directory) failed: \(cause)")
      }
      let version = self.version
      self.command?.beginShutdown(version, now: self.loop.now)
      self.finishCopy(of: version, by: deadline, done)
    }
    return done.futureResult
  }

  private func finishCopy(
    of version: BackupCommandRunner.BackupWriteCounts, by deadline: NIODeadline,
    _ done: EventLoopPromise<Void>
  ) {
    command?.poll(version, now: loop.now)
    if command?.isFinished(version) == false, loop.now < deadline {
      loop.scheduleTimer(in: .milliseconds(20)) {
        self.finishCopy(of: version, by: deadline, done)
      }
      return
    }
    if let cause = command?.abandon(version) {
      log.error(
        "the last backup files were not copied: \(cause); run backup.command on \(directory)")
    }
    done.succeed()
  }

  private static let staleCause =
    "this node has not been in sync with a quorum for \(Backups.Limits.unconfirmedSeconds) s"

  private var version: BackupCommandRunner.BackupWriteCounts {
    let report = workers.report
    return BackupCommandRunner.BackupWriteCounts(
      files: report.files, heartbeats: report.heartbeats)
  }

  /// Confirms with a linearizable read that this node is up to date. Otherwise a partitioned node
  /// could not be distinguished from a node of an idle cluster, since neither applies entries.
  private func confirm() {
    secondsUnconfirmed += 1
    guard !isConfirming, let services = gateway?.services else { return }
    isConfirming = true
    let startTime = BackupBatch.wallClock
    services.synchronize(timeout: .seconds(5)) { [weak self] result in
      self?.isConfirming = false
      guard let self, case .success = result else { return }
      (confirmed, secondsUnconfirmed) = (startTime, 0)
    }
  }

  private func submit() {
    guard let batch = takeBatch() else { return }
    workers.submit(batch)
    secondsLeft = Backups.Limits.logSeconds
  }

  private func takeBatch() -> BackupBatch? {
    defer { (entries, bytes) = ([], 0) }
    guard let (end, view) = state() else { return nil }
    let used = MemoryUsage.used ?? .max
    let canDecode = used < memoryLimit / 3 && used < (MemoryUsage.available ?? .max) / 2
    return BackupBatch(entries, end, view, confirmed: confirmed, canDecode: canDecode)
  }
}
