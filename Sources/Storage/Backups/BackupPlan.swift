package import RaftTypes

/// What a node adds to its backups next: the entries that they lack, and a snapshot where these
/// leave a gap or the last one is old.
package struct BackupPlan: Sendable {
  /// Entries up to here are in a file, or were given up.
  package private(set) var reach: UInt64 = 0
  /// The newest snapshot.
  package private(set) var snapshot: BackupFile?
  /// The log files after it.
  private var logs: [BackupFile] = []
  /// Where the files of earlier process runs end, until the node has got that far.
  private var inherited: SnapshotDescriptor?
  private var hasGap = true
  /// The snapshot that is being written.
  private var writing: (begun: UInt64, closesGap: Bool)?
  private var retry: (from: UInt64, after: UInt64)?
  private let every: UInt64

  /// - Parameters:
  ///   - files: what the node has written in earlier process runs, by their last entries.
  ///   - every: seconds from one snapshot to the next.
  ///   - header: reads the header of a file; nil if it is damaged.
  package init(_ files: [BackupFile], every: UInt64, header: (BackupFile) -> SnapshotDescriptor?) {
    self.every = every
    guard let newest = files.last(where: { $0.kind == .snapshot }) else { return }
    (reach, snapshot, hasGap) = (newest.entries.upperBound, newest, false)
    for file in files where file.kind == .log && file.entries.contains(reach + 1) {
      reach = file.entries.upperBound
      logs.append(file)
    }
    inherited = header(logs.last ?? newest)
  }

  /// Whether `chain` leads to `reach` without a gap.
  package var isRestorable: Bool { !hasGap && writing?.closesGap != true }

  /// The files that a restore of the newest state reads, in order.
  package var chain: [BackupFile] { snapshot.map { [$0] + logs } ?? [] }

  /// Whether the files of earlier process runs go further than the node has applied.
  package var isAheadOfNode: Bool { inherited != nil }

  /// Of the entries that were applied since the last call, those to be written; `wrote` or
  /// `noteGap` follows. Nil if entries are missing before them.
  /// - Parameter end: the state after the last of them.
  package mutating func lacking(
    of applied: [Entry], upTo end: SnapshotDescriptor
  ) -> ArraySlice<Entry>? {
    let index = end.position.index.number
    if let old = inherited, index >= reach {
      inherited = nil
      // Two restores of one snapshot have the same cluster ID and epoch, but not the same log. They
      // differ in their members' disks; a real membership change only costs an early snapshot.
      let differs = index == reach && old.stateHash != end.stateHash
      if differs || old.membership != end.membership { hasGap = true }
    }
    guard index > reach else { return [] }
    defer { reach = index }
    let lacking = applied.suffix(Int(clamping: index - reach))
    guard lacking.lazy.map(\.index.number).elementsEqual(reach + 1...index) else {
      hasGap = true
      return nil
    }
    return lacking
  }

  /// The log file is on disk.
  package mutating func wrote(_ log: BackupFile) {
    // After a gap they lead nowhere, and the list would grow for as long as snapshots fail.
    if hasGap, writing == nil { logs = [] } else { logs.append(log) }
  }

  /// Entries could not be written, or a file of the chain is lost.
  package mutating func noteGap() { hasGap = true }

  /// Whether a snapshot is begun now; `wroteSnapshot` or `snapshotFailed` follows then.
  /// - Parameter isLastChance: the node stops, so only a gap is worth a snapshot, and at once.
  package mutating func beginSnapshot(
    at index: LogIndex, now: UInt64, isLastChance: Bool = false
  ) -> Bool {
    // In both directions: a date that was wrong must not put the next one off.
    let since = { (then: UInt64) in max(now, then) - min(now, then) }
    let isOld = !isLastChance && since(snapshot?.made ?? 0) >= every
    guard writing == nil, index.number == reach, hasGap || isOld else { return false }
    if let retry, !isLastChance, since(retry.from) < retry.after { return false }
    (writing, hasGap) = ((now, hasGap), false)
    return true
  }

  /// The snapshot that was begun is on disk, and the chain starts with it.
  package mutating func wroteSnapshot(_ file: BackupFile) {
    (snapshot, writing, retry) = (file, nil, nil)
    logs.removeAll { $0.entries.upperBound <= file.entries.upperBound }
  }

  /// The snapshot that was begun is not on disk.
  /// - Parameter wasCostly: it filled the disk or was written in full, so a retry waits longer.
  package mutating func snapshotFailed(wasCostly: Bool) {
    guard let (begun, closesGap) = writing else { return }
    (writing, hasGap) = (nil, hasGap || closesGap)
    retry = (begun, wasCostly ? Limits.retrySeconds : Limits.auditSeconds)
  }
}
