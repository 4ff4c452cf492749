package import RaftTypes

/// A file in a backup directory, described by the fields of its name.
package struct BackupFile: Hashable, Sendable {
  /// The file type. The raw value is the file extension.
  package enum Kind: String, Sendable {
    /// A full snapshot of the store.
    case snapshot
    /// A run of consecutive log entries.
    case log
    /// A `BackupFreshnessRecord`, which records the time up to which the backup is known to be
    /// complete. It shares its base name with the preceding snapshot, and is the only kind of file
    /// that is overwritten. Older releases ignore this extension.
    case heartbeat
    /// An empty file that marks a `BackupRollback`. In place of a last log index, its name has a
    /// revision higher than any issued before the rollback. Older releases ignore this extension.
    case rollback
  }

  package let kind: Kind
  /// The time when writing started, in seconds since 1970.
  package let createdAt: UInt64
  package let cluster: ClusterID
  /// The node that wrote the file.
  package let node: NodeID
  /// The range of log indexes that the file covers.
  package let entries: ClosedRange<UInt64>

  /// The file name, such as `1798000000-3750a029cc471427.1-n2-901-942.log`.
  package var name: String {
    "\(createdAt)-\(String(cluster.number, radix: 16)).\(cluster.epochWord)-n\(node.number)-"
      + "\(entries.lowerBound)-\(entries.upperBound).\(kind)"
  }
}

extension BackupFile {
  /// Parses a file name. Returns nil if it is not a backup file's.
  package init?(name: String) {
    let parts = name.split { $0 == "-" || $0 == "." }
    guard parts.count == 7, let createdAt = UInt64(parts[0]),
      let number = UInt64(parts[1], radix: 16),
      let epoch = UInt64(parts[2]), let node = UInt64(parts[3].dropFirst()), node > 0,
      let first = UInt64(parts[4]), let last = UInt64(parts[5]), first <= last, last < .max,
      let kind = Kind(rawValue: String(parts[6]))
    else { return nil }
    self.init(
      kind: kind, createdAt: createdAt, cluster: ClusterID(number, epoch: epoch),
      node: NodeID(node),
      entries: first...last)
    guard self.name == name else { return nil }
  }

  /// The heartbeat file that belongs to this snapshot: the same name with the extension
  /// `.heartbeat`.
  var heartbeat: BackupFile {
    BackupFile(
      kind: .heartbeat, createdAt: createdAt, cluster: cluster, node: node, entries: entries)
  }

  /// Parses the backup files among `names`, sorted by their last entry index.
  static func all(_ names: [String]) -> [BackupFile] {
    names.compactMap(BackupFile.init(name:)).sorted {
      ($0.entries.upperBound, $0.createdAt) < ($1.entries.upperBound, $1.createdAt)
    }
  }
}
