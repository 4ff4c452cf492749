package import RaftTypes

/// What a node adds to its backups next: the entries that they lack, and a snapshot where these
/// leave a gap or the last one is old.
package struct BackupPlan: Sendable {
  /// Entries up to here are in a file, or were given up.
  private var reach: UInt64 = 0
  private var hasGap = true
  private var isWriting = false
  private var failed: UInt64?
  private let every: UInt64
  /// When the newest snapshot was begun, in seconds since 1970.
  package private(set) var made: UInt64 = 0

  /// - Parameters:
  ///   - files: what the node has written in its earlier lives, by their last entries.
  ///   - every: seconds from one snapshot to the next.
  package init(_ files: [BackupFile], every: UInt64) {
    self.every = every
    guard let newest = files.last(where: { $0.kind == .snapshot }) else { return }
    (reach, made, hasGap) = (newest.entries.upperBound, newest.made, false)
    for file in files where file.entries.contains(reach + 1) { reach = file.entries.upperBound }
  }

  /// Of the entries that were applied since the last call, those to be written.
  package mutating func lacking(of applied: [Entry], upTo index: LogIndex) -> ArraySlice<Entry> {
    guard index.number > reach else { return [] }
    defer { reach = index.number }
    let lacking = applied.suffix(Int(clamping: index.number - reach))
    guard lacking.lazy.map(\.index.number).elementsEqual(reach + 1...index.number) else {
      hasGap = true
      return []
    }
    return lacking
  }

  /// They could not be written.
  package mutating func lostEntries() { hasGap = true }

  /// Whether a snapshot is begun now; `endSnapshot` follows then.
  package mutating func beginSnapshot(at index: LogIndex, now: UInt64) -> Bool {
    // In both directions: a date that was wrong must not put the next one off.
    let since = { (then: UInt64) in max(now, then) - min(now, then) }
    guard !isWriting, index.number == reach, hasGap || since(made) >= every else { return false }
    if let failed, since(failed) < Limits.retrySeconds { return false }
    (isWriting, hasGap) = (true, false)
    return true
  }

  /// The snapshot that was begun at that second is on the disk, or is not.
  package mutating func endSnapshot(begun: UInt64, isWritten: Bool) {
    isWriting = false
    failed = isWritten ? nil : begun
    if isWritten { made = begun } else { hasGap = true }
  }
}
