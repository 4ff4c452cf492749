package import ClientProtocol
internal import EntryFormat
internal import KeyValueStore
package import RaftTypes

/// Makes all decisions about one node's backups, as a step function. The caller runs the jobs and
/// passes their outcomes back.
///
/// Applied entries are collected into batches. Each batch passes through the `Stage`s, with at most
/// one job on the log queue at a time.
package struct BackupScheduler {
  package enum Input {
    /// - Parameter hashes: The state hash after each entry. Needed only until `Effect.compared`.
    case applied([Entry], hashes: [UInt64])
    /// A second has passed.
    /// - Parameter copyFailure: Why `backup.command` fails, if it does.
    case tick(copyFailure: String?)
    /// The response to `Effect.confirm`: when the read began, or nil if it failed.
    case confirmed(LogTime?)
    /// The node's state differed from the majority's, so the files written so far may be wrong too.
    case diverged
    case finished(BackupJob, BackupJob.Outcome)
    /// The node shuts down, and should wait for `isStopped`.
    case stop
  }

  package enum Effect {
    case run(BackupJob)
    /// Requests a linearizable read. Without one, a partitioned node could not be distinguished
    /// from a node of an idle cluster, nor a node that lags from a cluster that was rolled back.
    case confirm
    case failureChanged(String?)
    /// The existing files have been compared with the node's log.
    /// - Parameter rollback: Revisions below this one may have been issued in a lost history.
    case compared(rollback: Revision?)
    case logError(String)
  }

  private struct Batch {
    /// The state at the end of the previous batch.
    let start: SnapshotDescriptor?
    var entries: [Entry] = []
    var hashes: [UInt64] = []
    var bytes = 0
    let state: BackupJob.NodeState
    /// A time such that `state` contains every write committed before it.
    let confirmed: LogTime?
  }

  private enum Stage: Int {
    case open, compareHeartbeat, compareLog, makeRoom, log, probe, heartbeat, snapshot
  }

  /// The failure as of the last tick.
  package private(set) var reportedFailure: String?
  /// Counts the snapshots and log files to copy, and the heartbeats.
  package private(set) var written = (files: 0, heartbeats: 0)

  private let node: NodeID
  private let snapshotInterval: UInt64
  private let keep: Int
  private let logSeconds: Int
  private var effects: [Effect] = []

  private var entries: [Entry] = []
  private var hashes: [UInt64] = []
  private var bytes = 0
  private var lastState: SnapshotDescriptor?
  /// The first applied entry of each recent term. After a rollback, a new term starts at an index
  /// that the backups already cover. These entries reveal that even if the backup directory becomes
  /// available much later.
  private var termStarts: [(position: LogPosition, time: LogTime)] = []
  private var secondsUntilBatch = 0
  private var batches: [Batch] = []
  private var stage = Stage.open
  /// The age in seconds of the job on the log queue, or nil if there is none.
  private var logJobSeconds: Int?
  private var snapshotJobs = 0
  private var isStopping = false

  private var confirmed: LogTime?
  private var secondsUnconfirmed = 0
  private var isConfirming = false

  /// Nil until the directory has been listed.
  private var plan: BackupPlanner?
  /// The Unix time of the last rollback, or zero. New file names never have an earlier time, even
  /// if the clock was rolled back with the disks.
  private var historyStart: UInt64 = 0
  private var latestSecond: (own: UInt64, any: UInt64) = (0, 0)
  private var pendingRollbackMarker: BackupFile?
  private var rollback: Revision?
  /// The `rollback` value of the last `Effect.compared`, or `.none` before the first.
  private var reportedComparison: Revision??
  private var heartbeat: (after: BackupFile, time: LogTime)?
  private var audit: (at: UInt64?, hasRun: Bool) = (nil, false)
  private var retention = BackupJob.Retention()
  /// `Batch.confirmed` of the snapshot that is being written.
  private var snapshotConfirmed: LogTime?
  private var bytesSinceSnapshot = 0
  /// The bytes of log files after which a nearly full disk needs a new snapshot, so that the older
  /// files can be deleted.
  private var room = Int.max

  // Failures are tracked separately, because different events clear them: a batch that gets as far
  // as its log file, a new snapshot, a written heartbeat, and a successful pruning.
  private var blocker: String?
  private var chainFailure: String?
  private var heartbeatFailure: String?
  private var directoryFailure: String?

  /// - Parameters:
  ///   - start: The node's state before the first applied entry.
  ///   - snapshotInterval: The seconds between snapshots.
  ///   - keep: The number of snapshots to retain.
  ///   - logSeconds: The seconds between batches.
  package init(
    of node: NodeID, start: SnapshotDescriptor?, snapshotInterval: UInt64, keep: Int,
    logSeconds: Int = Limits.logSeconds
  ) {
    self.logSeconds = logSeconds
    (self.node, lastState, self.snapshotInterval, self.keep) = (node, start, snapshotInterval, keep)
  }

  /// The reason that a restore would fail or miss writes, or nil if the files are healthy.
  package var failure: String? {
    if logJobSeconds ?? 0 >= Limits.hungSeconds {
      return "the backup directory (backup.to) does not respond; check its file system"
    }
    if batches.count >= Limits.maxQueuedBatches {
      return "the backup disk (backup.to) is too slow for the write rate"
    }
    return blocker ?? chainFailure ?? heartbeatFailure ?? directoryFailure
  }

  /// When the newest snapshot was begun, in seconds since 1970, or zero.
  package var snapshotTime: UInt64 { plan?.snapshot?.createdAt ?? 0 }

  /// Whether the last entries are written. A running snapshot is awaited only if it closes a gap.
  package var isStopped: Bool {
    isStopping && batches.isEmpty && (snapshotJobs == 0 || plan?.isRestorable != false)
  }

  /// - Parameter state: Returns the node's state after the entries passed so far, or nil while that
  ///   state is invalid.
  package mutating func step(_ input: Input, state: () -> BackupJob.NodeState?) -> [Effect] {
    switch input {
    case .applied(let applied, let appliedHashes):
      entries += applied
      hashes += appliedHashes
      for entry in applied {
        bytes += EntryFormat.size(of: entry)
        guard entry.term != termStarts.last?.position.term else { continue }
        termStarts = termStarts.suffix(Limits.rememberedTerms) + [(entry.position, entry.logTime)]
      }
      guard bytes >= Limits.logBytes else { return [] }
      submit(state())
    case .tick(let copyFailure):
      secondsUntilBatch -= 1
      if secondsUntilBatch <= 0 { submit(state()) }
      tick(copyFailure)
    case .confirmed(let time):
      isConfirming = false
      guard let time else { break }
      // Only a batch that a quorum has confirmed as current can prove a rollback, so submit one
      // now.
      let isAwaited = confirmed == nil && plan?.isAheadOfNode == true
      (confirmed, secondsUnconfirmed) = (time, 0)
      if isAwaited { submit(state()) }
    case .diverged:
      confirmed = nil
      recordGap("this node's key-value state differed from that of the majority")
    case .finished(let job, let outcome):
      if job.queue == .log { logJobSeconds = nil } else { snapshotJobs -= 1 }
      finish(job, outcome)
    case .stop:
      submit(state(), isLast: true)
      isStopping = true
    }
    advance()
    let isCompared = plan.map { !$0.isAheadOfNode } ?? (blocker != nil)
    if isCompared, confirmed != nil, reportedComparison != .some(rollback) {
      reportedComparison = .some(rollback)
      effects.append(.compared(rollback: rollback))
    }
    defer { effects = [] }
    return effects
  }

  private mutating func tick(_ copyFailure: String?) {
    logJobSeconds? += 1
    secondsUnconfirmed += 1
    if !isConfirming { effects.append(.confirm) }
    isConfirming = true
    let stale = "this node has not been in sync with a quorum for \(Limits.unconfirmedSeconds) s"
    let current =
      failure ?? copyFailure ?? (secondsUnconfirmed > Limits.unconfirmedSeconds ? stale : nil)
    if current != reportedFailure { effects.append(.failureChanged(current)) }
    reportedFailure = current
  }

  /// Queues the collected entries, or drops them if the queue is full. The next batch then finds
  /// that entries are missing.
  private mutating func submit(_ state: BackupJob.NodeState?, isLast: Bool = false) {
    defer { (entries, hashes, bytes) = ([], [], 0) }
    guard let state, !isStopping else { return }
    defer { (lastState, secondsUntilBatch) = (state.end, logSeconds) }
    guard isLast || batches.count < Limits.maxQueuedBatches else { return }
    batches.append(
      Batch(
        start: lastState, entries: entries, hashes: hashes, bytes: bytes, state: state,
        confirmed: confirmed))
  }

  private mutating func recordGap(_ cause: String) {
    plan?.recordGap()
    chainFailure = cause
  }

  private mutating func run(_ job: BackupJob) {
    if job.queue == .log { logJobSeconds = 0 } else { snapshotJobs += 1 }
    effects.append(.run(job))
  }

  // MARK: Starting jobs

  private mutating func advance() {
    while logJobSeconds == nil, let batch = batches.first {
      let current = stage
      stage = Stage(rawValue: current.rawValue + 1) ?? .open
      if let job = job(for: current, of: batch) { run(job) }
      if current == .snapshot { batches.removeFirst() }
    }
  }

  private mutating func job(for stage: Stage, of batch: Batch) -> BackupJob? {
    let (end, now) = (batch.state.end, batch.state.now)
    let isLast = isStopping && batches.count == 1
    let chain = plan?.isRestorable == true ? plan?.chain : nil
    switch stage {
    case .open: return plan == nil ? .open(snapshotInterval: snapshotInterval) : nil
    case .compareHeartbeat:
      // Check that the heartbeat file is the one written last. If the VM was reverted together with
      // its memory, this process continues while the directory has newer files.
      guard let heartbeat, chain != nil, retention.pendingSince == nil else { return nil }
      return .compareHeartbeat(after: heartbeat.after, heartbeat.time)
    case .compareLog:
      compareLog(with: batch)
      return pendingRollbackMarker.map { .markRollback($0) }
    case .makeRoom:
      // Delete nothing until the files have been compared with the node's log: they may hold writes
      // that a rollback lost.
      let deletable = plan?.isAheadOfNode == false ? retention : BackupJob.Retention()
      return .makeRoom(bytes: batch.bytes, reserve: batch.state.reserve, deletable)
    case .log:
      guard let missing = plan?.entriesToWrite(of: batch.entries, upTo: end) else {
        let cause = "the backup's log entries are missing before index \(end.position.index.number)"
        if chain != nil { recordGap(cause) }
        return nil
      }
      bytesSinceSnapshot += batch.bytes
      return missing.isEmpty ? nil : .writeLog(missing, end, createdAt: max(now, historyStart))
    case .probe:
      let since = audit.at.map { max(now, $0) - min(now, $0) } ?? .max
      audit.hasRun = isLast || since >= Limits.verificationIntervalSeconds
      guard audit.hasRun else { return nil }
      audit.at = now
      return chain.map { .probe($0) }
    case .heartbeat:
      guard let snapshot = chain?.first, plan?.lastHandledIndex == end.position.index.number,
        let time = batch.confirmed, time != heartbeat?.time
      else { return nil }
      return .writeHeartbeat(end, time, after: snapshot)
    case .snapshot:
      // The newest snapshot and its log files are never pruned, so take a new snapshot before they
      // fill the disk. Also take one after a failure, which only a new snapshot clears.
      let isEarly = bytesSinceSnapshot > room || chainFailure != nil
      let index = end.position.index
      if plan?.beginSnapshot(at: index, now: now, isEarly: isEarly, isShuttingDown: isLast) == true
      {
        (retention.pendingSince, snapshotConfirmed) = (max(now, historyStart), batch.confirmed)
        return .writeSnapshot(batch.state, createdAt: max(now, historyStart), retention)
      }
      guard audit.hasRun, !isLast, snapshotJobs == 0 else { return nil }
      return chain.map { .scrub($0) }
    }
  }

  /// Begins a new history if the files contain entries that the cluster has lost.
  private mutating func compareLog(with batch: Batch) {
    let (end, revision) = (batch.state.end, batch.state.view.revision)
    let old = plan?.previousRunEnd
    let isRolledBack = plan?.compare(
      with: batch.entries, hashes: batch.hashes, from: batch.start, to: end,
      isCurrent: batch.confirmed != nil)
    let contradictsRecentTerm = old.map { old in
      termStarts.contains { old.contradicts($0.position, at: $0.time) }
    }
    guard isRolledBack == true || contradictsRecentTerm == true else { return }
    historyStart = max(batch.state.now, latestSecond.any + 1)
    // Compute a revision above all that the rollback lost. It derives from the last backup's time,
    // not the clock, so a node that returns after the operator raised the revision does not request
    // another raise. Imported revisions may be far above any time-based value.
    let timeBased = Store.resumedRevision(
      at: UInt32(clamping: historyStart + Limits.clockSkewSeconds), after: Revision(0))
    let bound = Store.resumedRevision(
      at: UInt32(clamping: latestSecond.own + 1),
      after: revision < timeBased ? Revision(0) : revision)
    rollback = max(bound, rollback ?? bound)
    pendingRollbackMarker = BackupFile(
      kind: .rollback, createdAt: historyStart, cluster: end.cluster, node: node,
      entries: 1...bound.number)
    plan = BackupPlanner([], snapshotInterval: snapshotInterval) { _ in nil }
    (retention, heartbeat) = (BackupJob.Retention(), nil)
    effects.append(
      .logError(
        "the backups contain writes that the cluster has lost, as after a rollback of its disks; "
          + "keeping them, and starting over with a new snapshot"))
  }

  // MARK: Finishing jobs

  private mutating func finish(_ job: BackupJob, _ outcome: BackupJob.Outcome) {
    var (cause, wasCostly, file): (String?, Bool, BackupFile?) = (nil, false, nil)
    switch outcome {
    case .done, .crowded: break
    case .failed(let text, let isCostly): (cause, wasCostly) = (text, isCostly)
    case .wrote(let new): (file, written.files) = (new, written.files + 1)
    case .heartbeatDiffers:
      effects.append(.logError("backup files were deleted or changed; reading backup.to again"))
      (plan, heartbeat, stage) = (nil, nil, .open)
    case .damaged(let file, let cause, let isCorrupt): handleDamage(file, cause, isCorrupt)
    case .opened(let found, let since, let latest, let bound):
      (plan, historyStart, latestSecond, rollback) = (found, since, latest, bound)
      retention.newest = found.snapshot
      if chainFailure != nil { plan?.recordGap() }
      // With an empty retention, this only looks for other clusters' files. Nothing may be deleted
      // before the backups have been compared with the node's log.
      run(.prune(keep: keep, BackupJob.Retention()))
      // The previous process may have exited before `backup.command` copied its last files.
      if found.snapshot != nil { written.files += 1 }
    }
    switch job {
    case .compareHeartbeat, .probe: break
    case .open: skipBatch(because: cause)
    case .markRollback:
      if cause == nil { pendingRollbackMarker = nil }
      skipBatch(because: cause)
    case .makeRoom:
      room = if case .crowded(let left) = outcome { left } else { .max }
      blocker = nil
      skipBatch(because: cause)
    case .writeLog:
      if let file { plan?.didWriteLog(file) }
      if let cause { recordGap(cause) }
    case .writeHeartbeat(_, let time, let snapshot):
      (heartbeat, heartbeatFailure) = (cause == nil ? (snapshot, time) : nil, cause)
      if cause == nil { written.heartbeats += 1 }
    case .writeSnapshot(let state, _, _):
      retention.pendingSince = nil
      if let file { return didWriteSnapshot(file, of: state) }
      plan?.snapshotFailed(wasCostly: wasCostly)
      chainFailure = cause
    case .scrub:
      guard directoryFailure != nil, plan?.isAheadOfNode == false else { break }
      run(.prune(keep: keep, retention))
    case .prune: directoryFailure = cause
    }
  }

  private mutating func skipBatch(because cause: String?) {
    guard let cause else { return }
    (blocker, stage) = (cause, .open)
    batches.removeFirst()
  }

  private mutating func didWriteSnapshot(_ file: BackupFile, of state: BackupJob.NodeState) {
    plan?.didWriteSnapshot(file)
    if plan?.isRestorable == true { chainFailure = nil }
    retention.corrupt.removeAll { $0 == file }
    (retention.newest, heartbeat, bytesSinceSnapshot) = (file, nil, 0)
    run(.prune(keep: keep, retention))
    // Give the new chain its heartbeat now, if no later batch has been taken.
    guard batches.isEmpty, let time = snapshotConfirmed, lastState == state.end else { return }
    batches.append(Batch(start: state.end, state: state, confirmed: time))
    stage = .heartbeat
  }

  private mutating func handleDamage(_ file: BackupFile, _ cause: String, _ isCorrupt: Bool) {
    // A newer snapshot may have superseded the file, and it may have been pruned since.
    guard plan?.chain.contains(file) == true else { return }
    recordGap(cause)
    if file.kind == .snapshot, isCorrupt {
      retention.corrupt = retention.corrupt.suffix(keep) + [file]
    }
    // The replacement snapshot may clear the failure before the status ever shows it.
    effects.append(.logError("backup file \(cause); starting over with a new snapshot"))
  }
}
