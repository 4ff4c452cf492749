package import RaftTypes

/// Decides what a node backs up next: new log entries, plus a snapshot if the log has a gap or the
/// last snapshot is too old.
package struct BackupPlanner: Sendable {
  /// Entries through this index have been backed up or skipped.
  package private(set) var lastHandledIndex: UInt64 = 0
  /// The newest snapshot.
  package private(set) var snapshot: BackupFile?
  /// When the newest snapshot was started, by this node's clock. After a rollback, its file name
  /// may have a later time.
  private var snapshotStart: UInt64?
  /// The log files after the newest snapshot.
  private var logs: [BackupFile] = []
  /// Whether files from before this process started have entries that the node has not yet applied
  /// again.
  package private(set) var isAheadOfNode = false
  /// The state at the end of the last readable backup file from before this process started.
  /// Cleared once `compare` has checked it against the node's log.
  private(set) var previousRunEnd: SnapshotDescriptor?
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
    guard let last = files.last(where: { $0.kind != .heartbeat }) else { return }
    isAheadOfNode = true
    previousRunEnd = files.reversed().lazy.filter { $0.kind != .heartbeat }.compactMap(header).first
    snapshot = files.last { $0.kind == .snapshot }
    snapshotStart = snapshot?.createdAt
    var end = snapshot?.entries.upperBound ?? 0
    for file in files where file.kind == .log && file.entries.contains(end + 1) {
      end = file.entries.upperBound
      logs.append(file)
    }
    lastHandledIndex = last.entries.upperBound
    hasGap =
      snapshot == nil || end != lastHandledIndex || previousRunEnd?.position.index.number != end
  }

  /// Whether the newest snapshot and the log files after it cover every entry through
  /// `lastHandledIndex`.
  package var isRestorable: Bool { !hasGap && pendingSnapshot?.closesGap != true }

  /// The files that a restore of the newest state reads, in order.
  package var chain: [BackupFile] { snapshot.map { [$0] + logs } ?? [] }

  /// Compares the files from before this process started with what the node has applied. Their
  /// chain continues only from the same term and state hash.
  /// - Parameter hashes: The state hashes after the first entries of `applied`.
  /// - Parameter isCurrent: Whether a quorum has confirmed that `end` has all committed entries.
  /// - Returns: Whether the files have entries that the cluster has lost.
  package mutating func compare(
    with applied: [Entry], hashes: [UInt64], from start: SnapshotDescriptor?,
    to end: SnapshotDescriptor, isCurrent: Bool
  ) -> Bool {
    guard isAheadOfNode else { return false }
    if let old = previousRunEnd, end.position.index >= old.position.index {
      previousRunEnd = nil
      // Compare at the backup's last index. If a Raft snapshot skipped that entry, use a later one,
      // whose term and time can still reveal a rollback.
      var (position, time, hash) = (end.position, end.logTime, Optional(end.stateHash))
      if let at = applied.firstIndex(where: { $0.index >= old.position.index }) {
        (position, time) = (applied[at].position, applied[at].logTime)
        hash = at < hashes.count ? hashes[at] : position == end.position ? hash : nil
      }
      if let start, start.position.index == old.position.index {
        (position, time, hash) = (start.position, start.logTime, start.stateHash)
      }
      if old.contradicts(position, at: time) { return true }
      let isSameIndex = position.index == old.position.index
      // Start a new snapshot if the state hashes differ (a node diverged) or the memberships do
      // (perhaps a second restore of one snapshot; after an ordinary change it is merely
      // redundant).
      let isSameState = isSameIndex && hash ?? old.stateHash == old.stateHash
      if !isSameState || old.membership != end.membership { hasGap = true }
    }
    isAheadOfNode = end.position.index.number < lastHandledIndex
    return isAheadOfNode && isCurrent
  }

  /// The entries in `applied` that still need a backup, or nil if earlier entries are missing.
  /// Report the write's result with `didWriteLog` or `recordGap`.
  /// - Parameter end: the state after the last applied entry.
  package mutating func entriesToWrite(
    of applied: [Entry], upTo end: SnapshotDescriptor
  ) -> ArraySlice<Entry>? {
    let index = end.position.index.number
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
  /// - Parameter isEarly: if true, a snapshot starts before the interval has passed.
  /// - Parameter isShuttingDown: if true, a snapshot starts only if entries are missing from the
  ///   backup, and the retry delay is ignored.
  package mutating func beginSnapshot(
    at index: LogIndex, now: UInt64, isEarly: Bool = false, isShuttingDown: Bool = false
  ) -> Bool {
    // Use the absolute difference, so that a wrong future timestamp cannot postpone the next
    // snapshot.
    let since = { (then: UInt64) in max(now, then) - min(now, then) }
    let isOld = !isShuttingDown && (isEarly || since(snapshotStart ?? 0) >= snapshotInterval)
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
    snapshotStart = pendingSnapshot?.startTime
    (snapshot, pendingSnapshot, retry) = (file, nil, nil)
    logs.removeAll { $0.entries.upperBound <= file.entries.upperBound }
  }

  /// Records that the pending snapshot failed.
  /// - Parameter wasCostly: whether the attempt filled the disk or failed only after writing the
  ///   whole snapshot. If so, the retry delay is longer.
  package mutating func snapshotFailed(wasCostly: Bool) {
    guard let (startTime, closesGap) = pendingSnapshot else { return }
    (pendingSnapshot, hasGap) = (nil, hasGap || closesGap)
    retry = (startTime, wasCostly ? Limits.retrySeconds : Limits.verificationIntervalSeconds)
  }
}
