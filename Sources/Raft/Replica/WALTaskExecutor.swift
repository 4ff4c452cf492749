internal import BinaryCodec
internal import KeyValueStore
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
  /// Checks that the log's files are still in their directory, and writes any lost ones again.
  case checkFiles
  /// Records the end of an idle log (see `WALTaskExecutor.takeSyncedEnd`).
  case recordSyncedEnd
}

/// Runs batches of storage tasks against the write-ahead log. All log writes in a batch share one
/// sync. A write blocked by a full disk delays only later log writes.
///
/// The caller does the scheduling: the storage thread in a real node, or the simulator.
package struct WALTaskExecutor<Files: FileSystem> {
  private let log: WriteAheadLog<Files>
  private var keeper: LogFileKeeper<Files>
  private var reportedLoss: FileLoss?
  private var adoptions = 0
  /// Whether lost files are being written again. If so, call `perform` again at once.
  package private(set) var isRewriting = false
  /// Writes blocked by a full disk or by lost files, in order.
  private var waiting: [WALTask] = []
  /// Whether the disk is full. If so, call `perform` again soon, even without new tasks.
  package var isFull: Bool { reportedShortage != nil }
  private var reportedShortage: SpaceShortage?
  /// What the latest blocked write lacked.
  private var shortage = SpaceShortage.bytes
  private var unsyncedEnd: SyncedEndFile?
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
  package init(_ log: WriteAheadLog<Files>, directory: (any DirectoryKeeper)? = nil) {
    self.log = log
    keeper = LogFileKeeper(log, directory: directory)
  }

  /// The lost files that have not been written again yet. No write completes meanwhile.
  package var loss: FileLoss? { keeper.loss }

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
      if isRewriting { try rewriteNext() }
      try execute(waiting.isEmpty ? tasks : waiting + tasks)
      if keeper.hasNewSegment { keeper.updateOpenFiles() }
      if keeper.loss == nil { try settle() } else { reportLoss() }
    } catch {
      failure = error
    }
    defer { responses = [] }
    return responses
  }

  private mutating func settle() throws(LogError) {
    let isSettled = try sync() && waiting.isEmpty
    if reportedShortage != (isSettled ? nil : shortage) {
      reportedShortage = isSettled ? nil : shortage
      responses.append(.diskFull(isFull, cause: reportedShortage ?? .bytes))
    }
  }

  /// Records the end of the log at a clean stop, after the last call to `perform`.
  package func recordSyncedEnd() throws(LogError) { try log.recordSyncedEnd() }

  /// Records an idle log's last position on disk, so that recovery can detect lost entries. A
  /// failure is ignored: recovery then treats the log's tail as after any crash.
  package mutating func writeSyncedEnd() {
    guard keeper.loss == nil else { return }
    unsyncedEnd = (try? log.writeSyncedEnd()) ?? unsyncedEnd
  }

  /// Returns the record of the log's end if it awaits a sync, which must not delay this thread.
  package mutating func takeSyncedEnd() -> SyncedEndFile? { unsyncedEnd.take() }

  /// Returns a job to create or remove a spare segment in the background. A failed job is retried
  /// after the next write, not immediately.
  package mutating func nextSpareJob() -> SpareSegmentJob? {
    defer { hasSpareJobFailed = false }
    guard keeper.loss == nil, !isSpareJobPending, !hasSpareJobFailed, let job = log.orderSpare()
    else { return nil }
    isSpareJobPending = true
    return job
  }

  private mutating func execute(_ tasks: [WALTask]) throws(LogError) {
    waiting = []
    var isHardStateSaved = false
    for task in tasks {
      switch task {
      case .job(.log) where keeper.loss != nil, .job(.hardState) where keeper.loss != nil,
        .job(.restore) where keeper.loss != nil:
        waiting.append(task)
      case .job(.log(let write)):
        // Uses `?:` because the autoclosure of a Boolean operator would erase the typed `LogError`.
        let isDone = waiting.isEmpty ? try append(write) : false
        if !isDone { waiting.append(task) }
      case .job(.hardState(let hardState)):
        // A hard state takes two syncs and supersedes earlier ones, so only the last is written.
        if !isHardStateSaved {
          isHardStateSaved = try save(Self.lastHardState(in: tasks) ?? hardState)
        }
        if isHardStateSaved {
          responses.append(.hardStateSaved(hardState))
        } else {
          waiting.append(task)
        }
      case .job(.compact(let index)):
        if try log.compact(through: index) { keeper.updateOpenFiles() }
      case .job(.rewrite(let image)): try replaceLog(by: image)
      case .checkFiles: try checkFiles()
      case .job(.restore(let entries)): try restore(entries)
      case .adopt(let snapshot, let input):
        try log.adopt(snapshot)
        adoptions += 1
        // The snapshot file may have been deleted since it was closed. Check before a log reset
        // comes to depend on it.
        try checkFiles()
        responses.append(input)
      case .spareJobFinished(let job, let isDone):
        isSpareJobPending = false
        log.ended(job, isDone: isDone)
        hasSpareJobFailed = !isDone
      case .freeSpace: log.makeRoom()
      case .recordSyncedEnd: writeSyncedEnd()
      }
    }
  }

  private static func lastHardState(in tasks: [WALTask]) -> HardState? {
    for case .job(.hardState(let hardState)) in tasks.reversed() { return hardState }
    return nil
  }

  /// - Returns: False if the write must wait until lost files are written again.
  private mutating func save(_ hardState: HardState) throws(LogError) -> Bool {
    do throws(LogError) {
      try log.saveBallot(hardState)
      return true
    } catch {
      // A hard state write runs out of space only if its file was truncated. Treat that as file
      // loss, because exiting would also lose any deleted files that are still open.
      guard case .poisoned(let cause) = error, cause.shortage != nil else { throw error }
      try checkFiles()
      guard let loss = keeper.loss else { throw error }
      keeper.writeFailed(at: loss.path)
      return false
    }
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
      if beginRewrite(after: error) { return false }
      guard let cause = error.shortage else { throw error }
      shortage = cause
      return false
    }
    precondition(
      write.sequence > appended, "WALTaskExecutor: write \(write.sequence) after \(appended)")
    appended = write.sequence
    return true
  }

  /// Rewrites corrupt records. If the disk is full, the corruption remains and is detected again
  /// after a restart.
  private mutating func restore(_ entries: [Entry]) throws(LogError) {
    do throws(LogError) {
      try log.restore(entries)
    } catch {
      if beginRewrite(after: error) { return }
      guard error.shortage != nil else { throw error }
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
      guard let cause = error.shortage else { throw error }
      shortage = cause
      return false
    }
    if abs(log.sizeOnDisk - reportedBytes) >= reportStep {
      reportedBytes = log.sizeOnDisk
      responses.append(.diskUsage(bytes: UInt64(reportedBytes)))
    }
    return true
  }

  // MARK: Lost files

  private mutating func checkFiles() throws(LogError) {
    try keeper.check()
    isRewriting = keeper.loss != nil
    if !isRewriting, let end = try? log.restoreSyncedEnd() { unsyncedEnd = end }
  }

  /// Returns whether the write failed because a file is missing, which a check has yet to find.
  private mutating func beginRewrite(after error: LogError) -> Bool {
    switch error {
    case .file(.notFound(let path)), .poisoned(.notFound(let path)): keeper.writeFailed(at: path)
    case _: return false
    }
    isRewriting = true
    return true
  }

  private mutating func reportLoss() {
    guard let loss = keeper.loss, loss != reportedLoss else { return }
    reportedLoss = loss
    responses.append(.files(.lost(loss)))
  }

  private mutating func rewriteNext() throws(LogError) {
    isRewriting = try keeper.rewriteNext(hardState: Self.lastHardState(in: waiting))
    if keeper.needsState { responses.append(.files(.stateNeeded(adoptions: adoptions))) }
    guard keeper.loss == nil else { return }
    reportedLoss = nil
    responses.append(.files(.rewritten))
    // The log may have become idle during the loss.
    writeSyncedEnd()
  }

  private mutating func replaceLog(by image: StateImage) throws(LogError) {
    // The replica may be about to install a snapshot that was adopted after the request.
    guard image.adoptions ?? adoptions == adoptions else { return }
    let isReplaced = try keeper.replaceLog(by: image.snapshot, image.entries) {
      writer throws(LogError) in
      for chunk in SnapshotEncoder(image.view) { try writer.append(chunk[...]) }
    }
    guard isReplaced else { return }
    if image.entries != nil {
      // The image contains every earlier log write.
      for case .job(.log(let write)) in waiting { appended = write.sequence }
      waiting.removeAll { if case .job(.hardState) = $0 { false } else { true } }
    }
    if let snapshot = image.snapshot { responses.append(.files(.stateWritten(snapshot))) }
    isRewriting = true
  }
}
