package import RaftTypes

/// One file of a backup directory. Its name says what it holds.
package struct BackupFile: Hashable, Sendable {
  /// The ending of its name.
  package enum Kind: String, Sendable {
    /// The state after the last entry.
    case snapshot
    /// The entries themselves.
    case log
    /// A `BackupHeartbeat`, named after the snapshot that it follows. The only kind of file that
    /// is replaced. Released programs do not know the ending, and ignore the file.
    case heartbeat
  }

  package let kind: Kind
  /// When it was begun, in seconds since 1970.
  package let made: UInt64
  package let cluster: ClusterID
  /// Who wrote it.
  package let node: NodeID
  /// The indexes of the entries that it covers.
  package let entries: ClosedRange<UInt64>

  /// As `1798000000-3750a029cc471427.1-n2-901-942.log`.
  package var name: String {
    "\(made)-\(String(cluster.number, radix: 16)).\(cluster.epochWord)-n\(node.number)-"
      + "\(entries.lowerBound)-\(entries.upperBound).\(kind)"
  }
}

extension BackupFile {
  /// Nil for every other name.
  package init?(name: String) {
    let parts = name.split { $0 == "-" || $0 == "." }
    guard parts.count == 7, let made = UInt64(parts[0]), let number = UInt64(parts[1], radix: 16),
      let epoch = UInt64(parts[2]), let node = UInt64(parts[3].dropFirst()), node > 0,
      let first = UInt64(parts[4]), let last = UInt64(parts[5]), first <= last, last < .max,
      let kind = Kind(rawValue: String(parts[6]))
    else { return nil }
    self.init(
      kind: kind, made: made, cluster: ClusterID(number, epoch: epoch), node: NodeID(node),
      entries: first...last)
    guard self.name == name else { return nil }
  }

  /// The heartbeat file of this snapshot.
  var heartbeat: BackupFile {
    BackupFile(kind: .heartbeat, made: made, cluster: cluster, node: node, entries: entries)
  }

  /// Those that these names stand for, by the last entry that they cover.
  static func all(_ names: [String]) -> [BackupFile] {
    names.compactMap(BackupFile.init(name:)).sorted {
      ($0.entries.upperBound, $0.made) < ($1.entries.upperBound, $1.made)
    }
  }
}
