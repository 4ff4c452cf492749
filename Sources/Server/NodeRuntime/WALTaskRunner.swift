internal import Determinism
import Glibc
internal import ProcessSupport
internal import Replica
internal import Synchronization
internal import WriteAheadLog

/// Passes batches of tasks to the `WALTaskExecutor`, posts the results, and retries while the disk
/// is full.
///
/// Unchecked `Sendable`: only the storage thread calls it.
final class WALTaskRunner<Files: FileSystem & Sendable>: @unchecked Sendable {
  private var executor: WALTaskExecutor<Files>
  private let spares: WALSegmentPreallocator<Files>
  private let endSyncer: WorkerThread<SyncedEndFile>
  private let mailbox: ReplicaMailbox
  private let growth: LogGrowthCounter
  private let times: LogWriteLatencies

  /// Microseconds between two checks for space on a full disk.
  private static var diskFullRetryDelay: UInt32 { 50_000 }

  init(
    _ log: WriteAheadLog<Files>, spares: WALSegmentPreallocator<Files>, mailbox: ReplicaMailbox,
    growth: LogGrowthCounter,
    times: LogWriteLatencies, directory: (any DirectoryKeeper)?,
    endSyncer: WorkerThread<SyncedEndFile>
  ) {
    self.endSyncer = endSyncer
    self.times = times
    self.growth = growth
    executor = WALTaskExecutor(log, directory: directory)
    self.spares = spares
    self.mailbox = mailbox
  }

  func perform(_ tasks: [WALTask], _ worker: WorkerThread<WALTask>) {
    guard executor.failure == nil else { return }
    var tasks = tasks
    while true {
      let (before, startTime) = (executor.appendedBytes, BootClock.now())
      // Post the results before any bookkeeping, to minimize commit latency.
      mailbox.post(executor.perform(tasks))
      let added = executor.appendedBytes - before
      growth.add(added)
      if added > 0 { times.record(BootClock.now().since(startTime)) }
      if let error = executor.failure { return mailbox.fail("storage failed: \(error)") }
      if let end = executor.takeSyncedEnd() { endSyncer.submit([end]) }
      // Submit spare-segment jobs even when the disk is full, because a job that deletes a segment
      // may free the needed space.
      if let job = executor.nextSpareJob() { spares.submit(job, for: worker) }
      guard executor.isRewriting || executor.isFull && !worker.isStopping else { return }
      if !executor.isRewriting { usleep(Self.diskFullRetryDelay) }
      tasks = worker.takePending()
    }
  }

  var directoryProblem: String? {
    if case .foreign? = executor.failure { return executor.failure?.description }
    return executor.loss.map {
      "\($0.path) is lost (\($0.obstacle ?? "its contents are gone too"))"
    }
  }

  func recordSyncedEnd() throws(LogError) { try executor.recordSyncedEnd() }
}

/// A thread-safe histogram of the time to write and sync each batch of entries.
final class LogWriteLatencies: Sendable {
  private let times = Mutex(DurationHistogram())

  var all: DurationHistogram { times.withLock { $0 } }

  func record(_ span: TimeSpan) { times.withLock { $0.record(span) } }
}
