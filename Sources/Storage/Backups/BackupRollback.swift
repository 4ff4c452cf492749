internal import Determinism
internal import RaftTypes

/// The boundary between two histories of one cluster and recovery epoch. After a rollback of its
/// disks, a cluster reuses log indexes, so files from either side must never be combined.
struct BackupRollback {
  /// Files created in this second or later belong to the later history.
  let second: UInt64
  /// Earlier files that end at or before this index belong to both histories.
  var sharedIndex: UInt64 = 0

  /// Finds the rollbacks among one cluster's files, oldest first.
  ///
  /// A node that notices a rollback leaves a marker. It notices nothing if its backup directory was
  /// rolled back too, but an off-site copy then has two of its files for the same index.
  /// - Parameter conflict: Given a file that repeats indexes of an earlier one, returns the second
  ///   in which its history began, or nil if the two agree.
  static func all(
    in files: [BackupFile],
    conflict: (_ file: BackupFile, _ earlier: BackupFile) -> UInt64? = { _, _ in nil }
  ) -> [BackupRollback] {
    func order(_ file: BackupFile) -> (UInt64, UInt64) {
      (file.createdAt, file.kind == .rollback ? 0 : file.entries.upperBound)
    }
    var found: [BackupRollback] = []
    // Each node's file with the highest index since the last rollback. A marker from a node without
    // such a file is a duplicate of another node's marker.
    var highest = SortedMap<NodeID, BackupFile>()
    for file in files.sorted(by: { order($0) < order($1) }) where file.kind != .heartbeat {
      let earlier = highest[file.node]
      guard file.kind != .rollback else {
        guard earlier != nil || found.isEmpty else { continue }
        found.append(BackupRollback(second: file.createdAt))
        highest = SortedMap()
        continue
      }
      let first = file.kind == .log ? file.entries.lowerBound : file.entries.upperBound
      if let earlier, first <= earlier.entries.upperBound, let began = conflict(file, earlier) {
        let second = min(max(began, earlier.createdAt &+ 1), file.createdAt)
        let shared = max(file.entries.lowerBound, 1) - 1
        found.append(BackupRollback(second: second, sharedIndex: shared))
        highest = SortedMap()
      }
      if file.entries.upperBound >= highest[file.node]?.entries.upperBound ?? 0 {
        highest[file.node] = file
      }
    }
    return found
  }
}

extension [BackupRollback] {
  /// Whether a file written at `second` and ending at log `index` belongs to the given history.
  /// Histories are numbered by how many rollbacks precede them.
  func history(_ history: Int, includes index: UInt64, writtenAt second: UInt64) -> Bool {
    let own = count { $0.second <= second }
    return own <= history && self[own..<history].allSatisfy { index <= $0.sharedIndex }
  }
}

extension SnapshotDescriptor {
  /// Whether this state and the entry at `other` cannot come from the same log, because terms and
  /// times never decrease along a log.
  func contradicts(_ other: LogPosition, at time: LogTime) -> Bool {
    other.index >= position.index && (other.term < position.term || time < logTime)
      || other.index <= position.index && (other.term > position.term || time > logTime)
  }
}
