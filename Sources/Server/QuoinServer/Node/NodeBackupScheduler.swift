import Backups
import ClientProtocol
internal import ClientServices
internal import Determinism
import KeyValueStore
import Logging
import LoopEnvironment
import NIOCore
import NodeRuntime
import PosixStorage
import RaftTypes
import Replica
import WriteAheadLog

/// Connects a `BackupScheduler` to the node's replica, timers, threads and `backup.command`.
/// Confined to the node's event loop.
final class NodeBackupScheduler {
  private typealias Workers = BackupWorkers<PosixFileSystem>

  weak var gateway: ClientAPIBackend?
  /// Holds back `backup.command` until a new member knows that its cluster is not a restored copy.
  /// A copy's command could overwrite the original cluster's off-site backups.
  var isCommandPaused = false
  /// Why backups are failing, or nil if they work.
  var failure: String? { scheduler.reportedFailure }
  /// When the newest snapshot was begun, in seconds since 1970.
  var lastSnapshotTime: UInt64 { scheduler.snapshotTime }

  private var scheduler: BackupScheduler
  private let directory: String
  private let workers: Workers
  private let loop: any EventLoop
  private let log: Logger
  private var command: BackupCommandRunner?
  private var next: Scheduled<Void>?
  /// Succeeds with true once the last entries are written at shutdown.
  private var written: EventLoopPromise<Bool>?

  init(
    _ settings: BackupSettings, _ disk: DiskIdentity, data: String, gateway: ClientAPIBackend,
    on loop: any EventLoop, log: Logger
  ) {
    directory = settings.directory
    (self.gateway, self.loop, self.log) = (gateway, loop, log)
    command = settings.command.map { BackupCommandRunner($0, directory: settings.directory) }
    let files = PosixFileSystem(root: directory)
    workers = Workers(files, paths: (directory, data), of: disk.node, in: disk.cluster) {
      // The first job reports a directory that is still missing.
      try? files.makeRoot()
    }
    scheduler = BackupScheduler(
      of: disk.node, start: gateway.replica?.replica.backup?.0, snapshotInterval: settings.every,
      keep: settings.keep)
  }

  func step(_ input: BackupScheduler.Input) {
    for effect in scheduler.step(input, state: nodeState) { perform(effect) }
    if written != nil, scheduler.isStopped { written.take()?.succeed(true) }
  }

  private func perform(_ effect: BackupScheduler.Effect) {
    switch effect {
    case .run(let job):
      let waiting = NIOLoopBoundBox(Optional(self), eventLoop: loop)
      workers.run(job) { [loop] outcome in
        loop.execute { waiting.value.take()?.step(.finished(job, outcome)) }
      }
    case .confirm:
      let startTime = Workers.wallClock
      guard let services = gateway?.services else { return step(.confirmed(nil)) }
      services.synchronize(timeout: .seconds(Backups.Limits.confirmSeconds)) { [weak self] result in
        // Defer the confirmation until the current replica step has passed on its applied entries.
        let time = (try? result.get()).map { _ in startTime }
        self?.loop.assumeIsolated().execute { self?.step(.confirmed(time)) }
      }
    case .failureChanged(let failure):
      if let failure { log.error("backups to \(directory) are failing: \(failure)") }
      if failure == nil { log.notice("backups to \(directory) work again") }
      gateway?.replica?.enqueue(.backupError(failure))
    case .compared(let rollback): gateway?.replica?.enqueue(.backupsCompared(rollback: rollback))
    case .logError(let message): log.error("\(message)")
    }
  }

  private func nodeState() -> BackupJob.NodeState? {
    guard let memoryLimit = gateway?.memoryLimit, let (end, view) = gateway?.replica?.replica.backup
    else { return nil }
    let used = MemoryUsage.used ?? memoryLimit
    let canDecode = used < memoryLimit / 3 && used < (MemoryUsage.available ?? .max) / 2
    // Backups stop before the disk is low. A snapshot takes at most as much space as memory.
    let reserve = Int(clamping: HostCheck.diskReserve + min(used, 1 << 60))
    return BackupJob.NodeState(
      end, view, now: Workers.wallClock, canDecode: canDecode, reserve: reserve)
  }

  /// Runs periodic backup work and reschedules itself every second.
  func tick() {
    if !isCommandPaused { command?.poll(version, now: loop.now) }
    step(.tick(copyFailure: command?.failure))
    // Schedule the next tick 5 ms after the next full wall-clock second, so that its linearizable
    // read covers all writes of the preceding second.
    let wait = 1005 - Int64(Workers.wallClock.milliseconds % 1000)
    next = loop.scheduleTimer(in: .milliseconds(wait)) { [weak self] in
      self?.tick()
    }
  }

  /// Stops the backups. The future completes when the remaining entries have been written and
  /// `backup.command` has copied them, or when the shutdown timeout expires.
  func stop() -> EventLoopFuture<Void> {
    next?.cancel()
    if isCommandPaused { command = nil }
    let seconds = Int64(Backups.Limits.stopSeconds)
    let deadline = loop.now + .seconds(seconds)
    let written = loop.makePromise(of: Bool.self)
    self.written = written
    step(.stop)
    // Wait for the backup writer for only half of the shutdown timeout, so that `backup.command`
    // has time to copy the files written so far.
    loop.scheduleTask(in: .seconds(seconds / 2)) { written.succeed(false) }
    let done = loop.makePromise(of: Void.self)
    written.futureResult.assumeIsolated().whenSuccess { isWritten in
      self.workers.stop()
      if let cause = isWritten
        ? self.scheduler.failure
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

  private var version: BackupCommandRunner.BackupWriteCounts {
    BackupCommandRunner.BackupWriteCounts(
      files: scheduler.written.files, heartbeats: scheduler.written.heartbeats)
  }
}
