internal import BinaryCodec
internal import EntryFormat
package import KeyValueStore
package import RaftTypes
package import WriteAheadLog

/// Writes one node's files of a backup directory, and touches no others.
///
/// Entries are packed as a snapshot is: compressed, with checksums, and under the hash of the state
/// that the last of them leaves.
package struct BackupWriter<Files: FileSystem> {
  private let files: Files
  private let cluster: ClusterID
  private let node: NodeID

  package init(_ files: Files, of node: NodeID, in cluster: ClusterID) {
    self.files = files
    self.cluster = cluster
    self.node = node
  }

  private func isOwn(_ file: BackupFile) -> Bool { file.cluster == cluster && file.node == node }

  /// What this node has written so far. Removes what a crash left half written.
  package func open() throws(FileFault) -> [BackupFile] {
    let names = try files.list("")
    let ending = ".partial"
    for name in names where name.hasSuffix(ending) {
      guard BackupFile(name: String(name.dropLast(ending.count))).map(isOwn) == true else {
        continue
      }
      try files.remove(name)
    }
    return BackupFile.all(names).filter(isOwn)
  }

  /// - Parameter end: the state after the last of them.
  package func write(
    _ entries: ArraySlice<Entry>, _ end: SnapshotDescriptor, now: UInt64
  ) throws(LogFault) {
    guard let first = entries.first else { return }
    var bytes = ByteWriter(capacity: entries.reduce(0) { $0 + EntryFormat.size(of: $1) })
    for entry in entries { EntryFormat.write(entry, to: &bytes) }
    try write(.log, from: first.index.number, end, now, [bytes.bytes]) { _ in }
  }

  /// - Parameter rest: is called with the bytes of each step, and may take its time.
  package func write(
    _ view: StoreView, _ descriptor: SnapshotDescriptor, now: UInt64, rest: (Int) -> Void
  ) throws(LogFault) {
    try write(.snapshot, from: 1, descriptor, now, SnapshotEncoder(view), rest)
  }

  private func write(
    _ kind: BackupFile.Kind, from first: UInt64, _ end: SnapshotDescriptor, _ now: UInt64,
    _ chunks: some Sequence<[UInt8]>, _ rest: (Int) -> Void
  ) throws(LogFault) {
    let file = BackupFile(
      kind: kind, made: now, cluster: cluster, node: node,
      entries: first...end.position.index.number)
    var writer = try SnapshotWriter(files, end, name: file.name)
    for chunk in chunks {
      try writer.append(chunk[...])
      rest(chunk.count)
    }
    _ = try writer.finish()
    do throws(LogFault) {
      try SnapshotReader(files, path: file.name).verify()
    } catch {
      try? files.remove(file.name)
      throw error
    }
  }

  /// Leaves the newest snapshots, and the entries behind the oldest of them.
  package func prune(keeping count: Int) throws(FileFault) {
    let own = BackupFile.all(try files.list("")).filter(isOwn)
    let kept = own.filter { $0.kind == .snapshot }.suffix(count)
    guard let oldest = kept.first?.entries.upperBound else { return }
    for file in own where file.entries.upperBound <= oldest && !kept.contains(file) {
      try files.remove(file.name)
    }
  }
}

extension BackupWriter: Sendable where Files: Sendable {}
