internal import RaftCore
package import RaftTypes
package import WriteAheadLog

/// A unit of work for `WALTaskExecutor`.
package enum WALTask: Sendable {
  case job(StorageJob)
  /// Registers a finished snapshot file with the log, then delivers the given input to the replica.
  case adopt(SnapshotFile, then: ReplicaInput)
  /// Reports the result of a job that creates a spare log segment, recycles an obsolete segment, or
  /// removes one (see `WALTaskExecutor.nextSpareJob`).
  case spareJobFinished(SpareSegmentJob, isDone: Bool)
  /// Frees nonessential log space after a snapshot ran out of disk space.
  case freeSpace
}

/// Runs batches of storage tasks against the write-ahead log. All log writes in a batch share one
/// sync. A write blocked by a full disk delays only later log writes.
///
/// The caller does the scheduling: the storage thread in a real node, or the simulator.
package struct WALTaskExecutor<Files: FileSystem> {
  private let log: WriteAheadLog<Files>
  /// Log writes blocked by a full disk, in order.
  private var waiting: [WALTask] = []
  /// Whether the disk is full. If so, call `perform` again soon, even without new tasks.
  package private(set) var isFull = false
  /// A fatal log error. Once set, no more tasks run and the process must exit.
  package private(set) var failure: LogError?
  /// The sequence numbers of the last appended write and the last durable write.
  package private(set) var appended: UInt64 = 0
  package private(set) var synced: UInt64 = 0
  /// Bytes of entries that were appended.
  package private(set) var appendedBytes = 0
  private var reportedBytes = 0
  private var isSpareJobPending = false
  private var hasSpareJobFailed = false
  private var responses: [ReplicaInput] = []

  /// How much the disk usage must change before it is reported to the replica again: an eighth of
  /// the last reported usage, but at most 1 MiB.
  private var reportStep: Int { min(1 << 20, max(1, reportedBytes / 8)) }

  /// - Parameter log: The log, which this worker uses exclusively from now on.
  package init(_ log: WriteAheadLog<Files>) { self.log = log }

  /// The last durable log position.
  package var durable: LogPosition { log.durable }
  /// The position of the latest snapshot registered with the log.
  package var snapshot: LogPosition? { log.snapshots.first?.descriptor.position }

  /// Retries the log writes that a full disk blocked, then runs `tasks`.
  ///
  /// - Returns: The completion events for the replica. If a fatal error occurs (see `failure`),
  ///   only the tasks completed before the error are included.
  package mutating func perform(_ tasks: [WALTask]) -> [ReplicaInput] {
    guard failure == nil else { return [] }
    do throws(LogError) {
      try execute(waiting.isEmpty ? tasks : waiting + tasks)
      let isSettled = try sync() && waiting.isEmpty
      if isFull == isSettled {
        isFull = !isSettled
        responses.append(.diskFull(isFull))
      }
    } catch {
      failure = error
    }
    defer { responses = [] }
    return responses
  }

  /// Records the end of the log at a clean stop, after the last call to `perform`.
  package func recordSyncedEnd() throws(LogError) { try log.recordSyncedEnd() }

  /// Returns a job to create or remove a spare segment in the background. A failed job is retried
  /// after the next write, not immediately.
  package mutating func nextSpareJob() -> SpareSegmentJob? {
    defer { hasSpareJobFailed = false }
    guard !isSpareJobPending, !hasSpareJobFailed, let job = log.orderSpare() else { return nil }
    isSpareJobPending = true
    return job
  }

  private mutating func execute(_ tasks: [WALTask]) throws(LogError) {
    waiting = []
    var isHardStateSaved = false
    for task in tasks {
      switch task {
      case .job(.log(let write)):
        // Uses `?:` because the autoclosure of a Boolean operator would erase the typed `LogError`.
        let isDone = waiting.isEmpty ? try append(write) : false
        if !isDone { waiting.append(task) }
      case .job(.hardState(let hardState)):
        // A hard state takes two syncs and supersedes earlier ones, so only the last is written.
        if !isHardStateSaved { try log.saveBallot(Self.lastHardState(in: tasks) ?? hardState) }
        isHardStateSaved = true
        responses.append(.hardStateSaved(hardState))
      case .job(.compact(let index)): try log.compact(through: index)
      case .job(.restore(let entries)): try restore(entries)
      case .adopt(let snapshot, let input):
        try log.adopt(snapshot)
        responses.append(input)
      case .spareJobFinished(let job, let isDone):
        isSpareJobPending = false
        log.ended(job, isDone: isDone)
        hasSpareJobFailed = !isDone
      case .freeSpace: log.makeRoom()
      }
    }
  }

  private static func lastHardState(in tasks: [WALTask]) -> HardState? {
    for case .job(.hardState(let hardState)) in tasks.reversed() { return hardState }
    return nil
  }

  /// - Returns: False if the disk is full, in which case the log is unchanged.
  private mutating func append(_ write: LogWrite) throws(LogError) -> Bool {
    do throws(LogError) {
      switch write.change {
      case .append(let entries):
        try log.append(entries)
        appendedBytes += entries.reduce(0) { $0 + $1.weight }
      case .fill(let entries): try log.fill(entries)
      case .reset(let snapshot): try log.reset(to: snapshot)
      }
    } catch {
      if case .diskFull = error { return false }
      throw error
    }
    precondition(
      write.sequence > appended, "WALTaskExecutor: write \(write.sequence) after \(appended)")
    appended = write.sequence
    return true
  }

  /// Rewrites corrupt records. If the disk is full, the corruption remains and is detected again
  /// after a restart.
  private func restore(_ entries: [Entry]) throws(LogError) {
    do throws(LogError) {
      try log.restore(entries)
    } catch {
      guard case .diskFull = error else { throw error }
    }
  }

  /// - Returns: false when the disk is full.
  private mutating func sync() throws(LogError) -> Bool {
    let before = log.durable
    do throws(LogError) {
      let durable = try log.sync()
      if appended > 0, durable != before || synced < appended {
        synced = appended
        responses.append(.logSynced(LogWriteCompletion(sequence: appended, position: durable)))
      }
    } catch {
      if case .diskFull = error { return false }
      throw error
    }
    if abs(log.sizeOnDisk - reportedBytes) >= reportStep {
      reportedBytes = log.sizeOnDisk
      responses.append(.diskUsage(bytes: UInt64(reportedBytes)))
    }
    return true
  }
}
