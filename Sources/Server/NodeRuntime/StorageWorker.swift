package import Replica
internal import Synchronization
package import WriteAheadLog

/// The storage thread, which has exclusive access to the log and the hard state.
package final class StorageWorker<Files: FileSystem & Sendable>: Sendable {
  private let worker: WorkerThread<WALTask>
  private let recordEnd: @Sendable () throws(LogError) -> Void
  private let problem: @Sendable () -> String?
  private let spares: WALSegmentPreallocator<Files>
  private let prober: WorkerThread<Void>
  /// Syncs the file that records the log's end, without delaying appends or segment preallocation.
  private let endSyncer: WorkerThread<SyncedEndFile>
  let growth = LogGrowthCounter()
  let times = LogWriteLatencies()

  /// - Parameters:
  ///   - log: used by this thread alone from now on.
  ///   - files: the directory that `log` lives in.
  ///   - probe: tests the disk. It has a thread of its own, so that it never delays a write.
  package init(
    _ log: WriteAheadLog<Files>, on files: Files, mailbox: ReplicaMailbox,
    directory: (any DirectoryKeeper)? = nil,
    probe: @escaping @Sendable () -> DiskProbeResult = { .skipped }
  ) {
    prober = WorkerThread("disk-probe") { _, _ in mailbox.post([.diskProbed(probe())]) }
    let spares = WALSegmentPreallocator(files: files, growth: growth)
    self.spares = spares
    // A disk that fails this sync also fails the probe, which reports it.
    endSyncer = WorkerThread("log-end") { ends, _ in for end in ends { try? end.sync(on: files) } }
    let runner = WALTaskRunner(
      log, spares: spares, mailbox: mailbox, growth: growth, times: times, directory: directory,
      endSyncer: endSyncer)
    // Only the thread retains the runner, so that the log's files close when the thread ends.
    recordEnd = { [weak runner] () throws(LogError) in try runner?.recordSyncedEnd() }
    problem = { [weak runner] in runner?.directoryProblem }
    worker = WorkerThread("log") { tasks, worker in runner.perform(tasks, worker) }
  }

  /// Queues jobs to run in order. Results arrive through the mailbox.
  package func submit(_ jobs: [StorageJob]) { worker.submit(jobs.map { .job($0) }) }

  func logBecameIdle() { worker.submit([.recordSyncedEnd]) }

  func probeDisk() {
    prober.submit([()])
    worker.submit([.checkFiles])
  }

  /// Registers a finished snapshot file with the log, then delivers `input` to the replica.
  func adopt(_ snapshot: SnapshotFile, then input: ReplicaInput) {
    worker.submit([.adopt(snapshot, then: input)])
  }

  /// Frees unneeded log files after a snapshot ran out of disk space.
  func freeSpace() { worker.submit([.freeSpace]) }

  /// Finishes the queued jobs, disk space permitting, then calls `done` on the storage thread. The
  /// process must not exit before `done` is called, or a write could be left incomplete.
  package func stop(after tasks: [WALTask] = [], _ done: @escaping @Sendable () -> Void) {
    worker.submit(tasks)
    spares.stop()
    prober.stop()
    endSyncer.stop()
    worker.stop(done)
  }

  /// Why the directory lacks the node's data, if it does. Read this only in `stop`'s `done`.
  package var directoryProblem: String? { problem() }

  /// Records the end of the log. Call this only from the `done` closure of `stop`.
  package func recordSyncedEnd() throws(LogError) { try recordEnd() }
}

/// Performs slow segment-file operations off the storage thread: zero-filling 64 MiB spare
/// segments, and syncing the directory after segments are deleted.
struct WALSegmentPreallocator<Files: FileSystem & Sendable>: Sendable {
  private let worker: WorkerThread<@Sendable () -> Void>
  private let files: Files
  private let growth: LogGrowthCounter

  init(files: Files, growth: LogGrowthCounter) {
    self.files = files
    self.growth = growth
    worker = WorkerThread("log-spares") { jobs, _ in for job in jobs { job() } }
  }

  func stop() { worker.stop() }

  /// Runs the job in the background and reports the result to the storage thread.
  func submit(_ spareJob: SpareSegmentJob, for storage: WorkerThread<WALTask>) {
    let (files, growth) = (files, growth)
    worker.submit([
      {
        let isDone =
          (try? spareJob.carryOut(on: files, rest: BackgroundThrottle.pacing(growth))) != nil
        storage.submit([.spareJobFinished(spareJob, isDone: isDone)])
      }
    ])
  }
}

/// Counts the bytes appended to the Raft log since startup. `BackgroundThrottle` uses the count to
/// speed up snapshot writes when the log grows quickly.
final class LogGrowthCounter: Sendable {
  private let total = Atomic<UInt64>(0)

  var bytes: UInt64 { total.load(ordering: .relaxed) }

  func add(_ bytes: Int) { total.wrappingAdd(UInt64(bytes), ordering: .relaxed) }
}
