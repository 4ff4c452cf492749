package import RaftTypes

/// Decides what a node backs up next: new log entries, plus a snapshot if the log has a gap or the
/// last snapshot is too old.
package struct BackupPlanner: Sendable {
  /// Entries through this index have been backed up or skipped.
  package private(set) var lastHandledIndex: UInt64 = 0
  /// The newest snapshot.
  package private(set) var snapshot: BackupFile?
  /// The log files after the newest snapshot.
  private var logs: [BackupFile] = []
  /// The last state that was backed up before this process started. Set to nil once the node has
  /// applied its log up to that state.
  private var previousRunEnd: SnapshotDescriptor?
  private var hasGap = true
  /// The snapshot that is being written.
  private var pendingSnapshot: (startTime: UInt64, closesGap: Bool)?
  private var retry: (from: UInt64, after: UInt64)?
  private let snapshotInterval: UInt64

  /// - Parameter files: the backup files that this node wrote before the current process started,
  ///   sorted by last entry index.
  /// - Parameter snapshotInterval: the seconds between snapshots.
  /// - Parameter header: reads a file's header, or returns nil if the file is corrupt.
  package init(
    _ files: [BackupFile], snapshotInterval: UInt64, header: (BackupFile) -> SnapshotDescriptor?
  ) {
    self.snapshotInterval = snapshotInterval
    guard let newest = files.last(where: { $0.kind == .snapshot }) else { return }
    (lastHandledIndex, snapshot, hasGap) = (newest.entries.upperBound, newest, false)
    for file in files where file.kind == .log && file.entries.contains(lastHandledIndex + 1) {
      lastHandledIndex = file.entries.upperBound
      logs.append(file)
    }
    previousRunEnd = header(logs.last ?? newest)
  }

  /// Whether the newest snapshot and the log files after it cover every entry through
  /// `lastHandledIndex`.
  package var isRestorable: Bool { !hasGap && pendingSnapshot?.closesGap != true }

  /// The files that a restore of the newest state reads, in order.
  package var chain: [BackupFile] { snapshot.map { [$0] + logs } ?? [] }

  /// Whether backups made before the last restart contain entries that the node has not yet applied
  /// again.
  package var isAheadOfNode: Bool { previousRunEnd != nil }

  /// The entries in `applied` that still need a backup, or nil if earlier entries are missing.
  /// Report the write's result with `didWriteLog` or `recordGap`.
  /// - Parameter end: the state after the last applied entry.
  package mutating func entriesToWrite(
    of applied: [Entry], upTo end: SnapshotDescriptor
  ) -> ArraySlice<Entry>? {
    let index = end.position.index.number
    if let old = previousRunEnd, index >= lastHandledIndex {
      previousRunEnd = nil
      // Force a new snapshot if the state hash or membership differs from the backed-up one,
      // because the backups may then belong to another cluster. Two clusters restored from one
      // snapshot share a cluster ID and recovery epoch (the generation after a disaster recovery),
      // but their memberships list different disk incarnations. An ordinary membership change also
      // forces a snapshot, which is harmless.
      let differs = index == lastHandledIndex && old.stateHash != end.stateHash
      if differs || old.membership != end.membership { hasGap = true }
    }
    guard index > lastHandledIndex else { return [] }
    defer { lastHandledIndex = index }
    let entriesToWrite = applied.suffix(Int(clamping: index - lastHandledIndex))
    guard entriesToWrite.lazy.map(\.index.number).elementsEqual(lastHandledIndex + 1...index) else {
      hasGap = true
      return nil
    }
    return entriesToWrite
  }

  /// Records a log file that was written successfully.
  package mutating func didWriteLog(_ log: BackupFile) {
    // Do not track log files written after a gap in the backup. They cannot be restored, and `logs`
    // would grow for as long as snapshots keep failing.
    if hasGap, pendingSnapshot == nil { logs = [] } else { logs.append(log) }
  }

  /// Records that entries could not be backed up or that a backup file was lost, so a new snapshot
  /// is needed.
  package mutating func recordGap() { hasGap = true }

  /// Returns true if a snapshot should start now. The caller must then call `didWriteSnapshot` or
  /// `snapshotFailed`.
  /// - Parameter isShuttingDown: if true, a snapshot starts only if entries are missing from the
  ///   backup, and the retry delay is ignored.
  package mutating func beginSnapshot(
    at index: LogIndex, now: UInt64, isShuttingDown: Bool = false
  ) -> Bool {
    // Use the absolute difference, so that a wrong future timestamp cannot postpone the next
    // snapshot.
    let since = { (then: UInt64) in max(now, then) - min(now, then) }
    let isOld = !isShuttingDown && since(snapshot?.createdAt ?? 0) >= snapshotInterval
    guard pendingSnapshot == nil, index.number == lastHandledIndex, hasGap || isOld else {
      return false
    }
    if let retry, !isShuttingDown, since(retry.from) < retry.after { return false }
    (pendingSnapshot, hasGap) = ((now, hasGap), false)
    return true
  }

  /// Records that the pending snapshot was written. A restore of the newest state now starts from
  /// this snapshot.
  package mutating func didWriteSnapshot(_ file: BackupFile) {
    (snapshot, pendingSnapshot, retry) = (file, nil, nil)
    logs.removeAll { $0.entries.upperBound <= file.entries.upperBound }
  }

  /// Records that the pending snapshot failed.
  /// - Parameter wasCostly: whether the attempt filled the disk or failed only after writing the
  ///   whole snapshot. If so, the retry delay is longer.
  package mutating func snapshotFailed(wasCostly: Bool) {
    guard let (startTime, closesGap) = pendingSnapshot else { return }
    (pendingSnapshot, hasGap) = (nil, hasGap || closesGap)
    retry = (startTime, wasCostly ? Limits.retrySeconds : Limits.auditSeconds)
  }
}
