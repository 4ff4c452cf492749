internal import RaftCore
internal import RaftTypes
internal import Replica
internal import SimulatedStorage
internal import WriteAheadLog

/// Simulates a process's storage thread around the production log writer. Tasks that arrive during
/// a sync are batched into the next one.
final class SimulatedStorageWorker {
  private var writer: WALTaskExecutor<SimulatedDisk>
  private var queued: [WALTask] = []
  private var inProgress: [WALTask] = []
  private(set) var isBusy = false
  /// The results of a batch whose further syncs are still taking their time.
  var delayedResults: [ReplicaInput]?
  /// Log writes that were submitted but are not yet durable.
  private var writes: [LogWrite] = []
  /// The sequence number of the last write recorded in `durable`.
  private var lastTrackedSequence: UInt64 = 0
  /// The hard state that is known to be durable.
  private(set) var hardState: HardState?
  /// The entries that are known to be durable, for invariant checks.
  private(set) var durable: DurableLogTracker
  private var hasUncheckedDeletion = false
  var hasReportedLoss = false

  init(_ log: WriteAheadLog<SimulatedDisk>, hardState: HardState?, durable: DurableLogTracker) {
    writer = WALTaskExecutor(log)
    self.durable = durable
    self.hardState = hardState
  }

  var isFull: Bool { writer.isFull }
  var loss: FileLoss? { writer.loss }
  /// Whether files were deleted since the last check, or that check's rewrite has not ended.
  var awaitsRewrite: Bool { hasUncheckedDeletion || loss != nil }
  /// The fatal storage error, if any.
  var error: LogError? { writer.failure }
  /// The last durable log position.
  var synced: LogPosition { writer.durable }
  /// The newest snapshot on the disk.
  var snapshot: LogPosition? { writer.snapshot }

  /// The lowest log index written since the last sync. At and after this index, crash recovery may
  /// find either the old or the new entries.
  var replacing: LogIndex? {
    // After an error, count the failed write too, because part of it may have reached the disk.
    let startedCount =
      writes.prefix { $0.sequence <= writer.appended }.count + (error == nil ? 0 : 1)
    return writes.prefix(startedCount).map(\.change.first).min()
  }

  var isSavingHardState: Bool {
    inProgress.contains { if case .job(.hardState) = $0 { true } else { false } }
  }

  func submit(_ task: WALTask) { queued.append(task) }

  /// Starts a batch of all queued tasks. Returns false if there is no work or a batch is in
  /// progress.
  func begin() -> Bool {
    guard !isBusy, delayedResults == nil, !queued.isEmpty || isFull || writer.isRewriting else {
      return false
    }
    inProgress = queued
    queued = []
    isBusy = true
    return true
  }

  /// Performs the current batch and returns the inputs for the replica. If `error` is set
  /// afterwards, the process must exit.
  func complete() -> [ReplicaInput] {
    isBusy = false
    for case .job(.log(let write)) in inProgress { writes.append(write) }
    for case .checkFiles in inProgress { hasUncheckedDeletion = false }
    let responses = writer.perform(inProgress)
    inProgress = []
    for case .hardStateSaved(let saved) in responses { hardState = saved }
    for write in writes
    where write.sequence > lastTrackedSequence && write.sequence <= writer.appended {
      durable.recordWrite(write.change)
      lastTrackedSequence = write.sequence
    }
    if writer.synced == writer.appended {
      durable.recordSync()
      writes.removeAll { $0.sequence <= writer.synced }
    }
    return responses
  }

  func noteDeletion() { hasUncheckedDeletion = true }

  /// Checks the files of an idle worker without taking time, so that a seed's draws stay the same.
  func checkFilesAtOnce() -> FileLoss? {
    if !isBusy, !isFull { _ = writer.perform([.checkFiles]) }
    return loss
  }

  /// Performs all queued tasks and then `tasks`, for a process that is exiting.
  func finish(with tasks: [WALTask]) {
    (queued, delayedResults) = (queued + tasks, nil)
    while !queued.isEmpty || writer.isRewriting, error == nil, begin() { _ = complete() }
  }

  /// Records the end of the log at a clean stop. A failure only costs the record.
  func recordSyncedEnd() { try? writer.recordSyncedEnd() }

  /// Writes the end of an idle log, which needs no wait for the disk.
  func writeSyncedEnd() { writer.writeSyncedEnd() }

  func takeSyncedEnd() -> SyncedEndFile? { writer.takeSyncedEnd() }

  /// Returns a background job that prepares a log segment file for future use, or nil if none is
  /// needed.
  func nextSpareSegmentJob() -> SpareSegmentJob? { writer.nextSpareJob() }
}

extension LogWrite.Change {
  /// The first log index that this change overwrites or appends.
  fileprivate var first: LogIndex {
    switch self {
    case .append(let entries): entries.first?.index ?? LogIndex(.max)
    case .fill: LogIndex(.max)
    case .reset: .zero
    }
  }
}
