internal import Backups
internal import Glibc
internal import KeyValueStore
package import Logging
package import RaftTypes
internal import Replica
internal import Synchronization
package import WriteAheadLog

/// The two threads that write and verify a node's backups. Log backups continue on one while the
/// other writes a snapshot, which can take minutes.
package final class BackupWorkers<Files: FileSystem & Sendable>: Sendable {
  /// The status of the backups.
  package struct Status: Sendable {
    /// When the newest snapshot was begun, in seconds since 1970.
    package let snapshotTime: UInt64
    /// A counter that increases whenever there are new snapshots or log files to copy.
    package let files: Int
    /// How many times the backup heartbeat file has been written. That file records the time up to
    /// which the backup is complete.
    package let heartbeats: Int
    /// The reason that a restore would fail or miss writes. Nil if the backups are healthy.
    package let failure: String?
    /// Whether the threads have nothing to do.
    package let isIdle: Bool
  }

  private struct State {
    /// Nil until the existing files in the backup directory have been listed.
    var plan: BackupPlanner?
    var waiting = 0
    /// When the log thread began the batch that it is writing.
    var writingSince: SuspendingClock.Instant?
    /// Jobs that the snapshot thread has not finished.
    var snapshotJobs = 0
    var files = 0
    var heartbeats = 0
    var audited: UInt64?
    var heartbeat: LogTime?
    /// Backup snapshots that background verification found to be corrupt.
    var corrupt: [BackupFile] = []
    var needsPruning = false
    var needsListing = true
    // The three kinds of failure are tracked separately, because different events clear them. A new
    // snapshot clears `chainFailure`. A successful write of the heartbeat file clears
    // `heartbeatFailure`. A successful check of the backup directory clears `directoryFailure`.
    var chainFailure: String?
    var heartbeatFailure: String?
    var directoryFailure: String?

    mutating func noteGap(_ cause: String) {
      plan?.recordGap()
      chainFailure = cause
    }
  }

  private typealias Job = @Sendable () -> Void
  private typealias Verifier = BackupVerifier<Files>

  private let files: Files
  private let writer: BackupWriter<Files>
  private let every: UInt64
  private let keep: Int
  private let log: Logger
  private let state = Mutex(State())
  // The log thread uses `prober` and the snapshot thread uses `scrubber`, so neither lock is
  // contended.
  private let prober: Mutex<Verifier>
  private let scrubber: Mutex<Verifier>
  private let logs = thread("backup-log")
  private let snapshots = thread("backup-state")

  /// - Parameters:
  ///   - every: The interval between snapshots, in seconds.
  ///   - keep: The number of snapshots to retain.
  ///   - makeDirectory: Called before the first backup, on a thread that may hang.
  package init(
    _ files: Files, of node: NodeID, in cluster: ClusterID, every: UInt64, keep: Int, log: Logger,
    makeDirectory: @escaping @Sendable () -> Void = {}
  ) {
    self.files = files
    writer = BackupWriter(files, of: node, in: cluster)
    self.every = every
    self.keep = keep
    self.log = log
    prober = Mutex(Verifier(files))
    scrubber = Mutex(Verifier(files))
    runOnLogThread(makeDirectory)
  }

  private static func thread(_ name: String) -> WorkerThread<Job> {
    WorkerThread(name, mayHang: true) { jobs, _ in
      BackgroundThreadPriority.apply()
      for job in jobs { job() }
    }
  }

  package var report: Status {
    state.withLock { state in
      let isStalled = state.waiting >= Backups.Limits.waitingLogs
      let isHung = state.writingSince.map { $0 + Limits.backupTimeout <= .now } ?? false
      let failure =
        isHung
        ? "the backup directory (backup.to) does not respond; check its file system"
        : isStalled
          ? "the backup disk (backup.to) is too slow for the write rate"
          : state.chainFailure ?? state.heartbeatFailure ?? state.directoryFailure
      return Status(
        snapshotTime: state.plan?.snapshot?.createdAt ?? 0, files: state.files,
        heartbeats: state.heartbeats,
        failure: failure,
        isIdle: state.waiting + state.snapshotJobs == 0)
    }
  }

  /// Queues a batch of entries for backup, or drops it if the queue is full. The missing entries
  /// are detected when the next batch is processed.
  package func submit(_ batch: BackupBatch) {
    let hasRoom = state.withLock { state in
      guard state.waiting < Backups.Limits.waitingLogs else { return false }
      state.waiting += 1
      return true
    }
    guard hasRoom else { return }
    runOnLogThread {
      // While a snapshot is being written, this may be the only call that would notice a hang.
      _ = try? self.files.freeSpace()
      self.write(batch, isLast: false)
      self.state.withLock { $0.waiting -= 1 }
    }
  }

  private func runOnLogThread(_ job: @escaping Job) {
    logs.submit([
      {
        self.state.withLock { $0.writingSince = .now }
        job()
        self.state.withLock { $0.writingSince = nil }
      }
    ])
  }

  /// Marks the existing backup files as untrustworthy, so that the next batch starts over with a
  /// full snapshot.
  package func invalidateChain(_ cause: String) {
    logs.submit([{ self.state.withLock { $0.noteGap(cause) } }])
  }

  /// Stops after writing the queued batches and `last`. If a snapshot is being written, waits for
  /// it only if it is needed to cover entries missing from the backup. Otherwise the snapshot is
  /// taken again after the restart.
  package func stop(after last: BackupBatch?, _ done: @escaping @Sendable () -> Void) {
    if let last { logs.submit([{ self.write(last, isLast: true) }]) }
    logs.stop {
      guard self.state.withLock({ $0.plan?.isRestorable }) == false else {
        self.snapshots.stop()
        return done()
      }
      self.snapshots.stop(done)
    }
  }

  // MARK: The log thread

  private func write(_ batch: BackupBatch, isLast: Bool) {
    guard openPlan() else { return }
    writeEntries(batch)
    guard belongsToThisLog(batch) else { return }
    let isAudited = audit(at: batch.now, isForced: isLast)
    writeHeartbeat(batch)
    let begins = state.withLock {
      $0.plan?.beginSnapshot(at: batch.end.position.index, now: batch.now, isShuttingDown: isLast)
    }
    if begins == true {
      runOnSnapshotThread { self.writeSnapshot(batch) }
    } else if isAudited, !isLast, state.withLock({ $0.snapshotJobs == 0 }) {
      runOnSnapshotThread { self.scrub() }
    }
  }

  private func openPlan() -> Bool {
    guard state.withLock({ $0.plan == nil }) else { return true }
    do {
      let own = try writer.open()
      let plan = BackupPlanner(own, snapshotInterval: every, header: writer.header)
      state.withLock {
        $0.plan = plan
        // Count existing files as new, so that `backup.command` runs: the previous process may have
        // exited before copying them.
        if $0.files == 0, !own.isEmpty { $0.files = 1 }
      }
      return true
    } catch {
      state.withLock { $0.chainFailure = Self.cause(error) }
      return false
    }
  }

  private func writeEntries(_ batch: BackupBatch) {
    let missing: ArraySlice<Entry>? = state.withLock { state in
      let wasRestorable = state.plan?.isRestorable == true
      let wasAhead = state.plan?.isAheadOfNode == true
      let missing = state.plan?.entriesToWrite(of: batch.entries, upTo: batch.end)
      if wasAhead, let plan = state.plan, plan.isRestorable, !plan.isAheadOfNode {
        // Clear an earlier directory read error, now that the existing files match this log.
        state.chainFailure = nil
      }
      if missing == nil, wasRestorable {
        state.noteGap(
          "the backup's log entries are missing before index \(batch.end.position.index.number)")
      }
      return missing
    }
    do throws(LogError) {
      guard let file = try writer.write(missing ?? [], batch.end, now: batch.now) else { return }
      state.withLock {
        $0.plan?.didWriteLog(file)
        $0.files += 1
      }
    } catch {
      state.withLock { $0.noteGap(Self.cause(error)) }
    }
  }

  /// Checks that the existing backup files match this node's Raft log. If the node is up to date
  /// but the files have higher indexes, they come from another cluster with the same ID. In that
  /// case, records a failure and returns false. No new backups are written then, because restore
  /// and retention would prefer the other cluster's files for their higher indexes.
  private func belongsToThisLog(_ batch: BackupBatch) -> Bool {
    state.withLock { state in
      guard let plan = state.plan, plan.isAheadOfNode, batch.confirmed != nil else { return true }
      state.chainFailure =
        "backup.to has files up to log index \(plan.lastHandledIndex), which this cluster has not "
        + "reached: they are from an earlier restore of the same snapshot; move those files "
        + "out of backup.to"
      state.plan = nil
      return false
    }
  }

  /// Runs the periodic quick check of the files needed for a restore.
  ///
  /// - Returns: whether the check was due and ran.
  private func audit(at now: UInt64, isForced: Bool) -> Bool {
    let chain: [BackupFile]? = state.withLock { state in
      let since = state.audited.map { max(now, $0) - min(now, $0) } ?? .max
      guard isForced || since >= Backups.Limits.auditSeconds else { return nil }
      state.audited = now
      return state.plan?.isRestorable == true ? state.plan?.chain : nil
    }
    guard let chain else { return false }
    do throws(Verifier.VerificationError) {
      try prober.withLock { audit throws(Verifier.VerificationError) in try audit.probe(chain) }
    } catch {
      handle(error)
    }
    return true
  }

  private func writeHeartbeat(_ batch: BackupBatch) {
    let snapshot: BackupFile? = state.withLock { state in
      guard let plan = state.plan, plan.isRestorable, batch.confirmed != state.heartbeat,
        plan.lastHandledIndex == batch.end.position.index.number
      else { return nil }
      return plan.snapshot
    }
    if let snapshot { writeHeartbeat(batch, after: snapshot) }
  }

  private func runOnSnapshotThread(_ job: @escaping Job) {
    state.withLock { $0.snapshotJobs += 1 }
    snapshots.submit([
      {
        job()
        self.pruneAndCheckDirectory()
        self.state.withLock { $0.snapshotJobs -= 1 }
      }
    ])
  }

  // MARK: The snapshot thread

  private func writeSnapshot(_ batch: BackupBatch) {
    do throws(LogError) {
      // Pass a log growth counter that stays at zero, so that the write is always throttled. Unlike
      // a Raft snapshot, a backup does not hold up log compaction and so never needs to speed up.
      let file = try writer.write(
        batch.view, batch.end, now: batch.now,
        throttle: BackgroundThrottle.pacing(LogGrowthCounter())
      ) { name in
        !batch.canDecode || (try? SnapshotLoader.load(name, on: files)) != nil
      }
      // Write the backup heartbeat file before telling the log backup thread about the new
      // snapshot, so that the two threads never write that file concurrently.
      writeHeartbeat(batch, after: file)
      state.withLock { state in
        state.plan?.didWriteSnapshot(file)
        if state.plan?.isRestorable == true { state.chainFailure = nil }
        state.corrupt.removeAll { $0 == file }
        state.files += 1
        (state.needsPruning, state.needsListing) = (true, true)
      }
    } catch {
      let wasCostly = if case .file = error { false } else { true }
      state.withLock {
        $0.plan?.snapshotFailed(wasCostly: wasCostly)
        $0.chainFailure = Self.cause(error)
      }
    }
  }

  private func scrub() {
    let chain = state.withLock { $0.plan?.isRestorable == true ? $0.plan?.chain : nil } ?? []
    do throws(Verifier.VerificationError) {
      try scrubber.withLock { audit throws(Verifier.VerificationError) in
        try audit.scrub(chain, throttle: BackgroundThrottle.pacing(LogGrowthCounter()))
      }
    } catch {
      handle(error)
    }
  }

  /// Deletes backups beyond the retention count and checks the directory for other clusters' files.
  /// If either step fails, it is retried after the snapshot thread's next job.
  private func pruneAndCheckDirectory() {
    let (prunes, lists, corrupt) = state.withLock { ($0.needsPruning, $0.needsListing, $0.corrupt) }
    guard lists else { return }
    var failure: String?
    do throws(FileSystemError) {
      if prunes { try writer.prune(keeping: keep, corrupt: corrupt) }
      state.withLock { $0.needsPruning = false }
      failure = try writer.foreignCluster().map {
        "backup.to also has backups of cluster \($0), so a restore may need --cluster or "
          + "return that cluster's data: move them to a separate directory"
      }
    } catch {
      failure = Self.cause(error)
    }
    state.withLock { ($0.directoryFailure, $0.needsListing) = (failure, failure != nil) }
  }

  // MARK: Both threads

  private func writeHeartbeat(_ batch: BackupBatch, after snapshot: BackupFile) {
    guard let time = batch.confirmed else { return }
    do throws(LogError) {
      try writer.writeHeartbeat(batch.end, at: time, after: snapshot)
      state.withLock {
        ($0.heartbeat, $0.heartbeatFailure) = (time, nil)
        $0.heartbeats += 1
      }
    } catch {
      state.withLock { $0.heartbeatFailure = Self.cause(error) }
    }
  }

  private func handle(_ finding: Verifier.VerificationError) {
    let file = finding.file
    let cause =
      switch finding.error {
      case .file(.notFound): "\(file.name) is missing"
      case .damaged(let damage): "\(file.name) is corrupt: \(damage.finding)"
      case _: "\(file.name): \(Self.cause(finding.error))"
      }
    let isNeeded = state.withLock { state in
      // Ignore a file that is no longer needed for a restore: a newer snapshot may have superseded
      // it, and it may have been pruned since the check began.
      guard state.plan?.chain.contains(file) == true else { return false }
      state.noteGap(cause)
      if file.kind == .snapshot, case .damaged = finding.error {
        state.corrupt = state.corrupt.suffix(keep) + [file]
      }
      return true
    }
    // Log the failure now, because the replacement snapshot may clear it before it is ever shown in
    // the backup status.
    if isNeeded { log.error("backup file \(cause); starting over with a new snapshot") }
  }

  /// Describes a backup error. Omits the file name, which changes each time, and advice that
  /// applies only to the Raft log.
  private static func cause(_ error: any Error) -> String {
    switch (error as? FileSystemError).map(LogError.file) ?? error as? LogError {
    case .diskFull, .file(.noSpace): "the backup disk (backup.to) is full; free up space on it"
    case .file(.notFound):
      """
      the backup directory (backup.to) does not exist; create it and make it writable by the \
      node's user
      """
    case .file(.io(_, let operation, let code)):
      "\(operation) in backup.to: \(String(cString: strerror(code)))"
    case .damaged(let damage): "a new backup file failed verification: \(damage.finding)"
    case _: "\(error)"
    }
  }
}
