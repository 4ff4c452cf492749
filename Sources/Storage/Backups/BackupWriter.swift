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

  /// The header of a file; nil if that is missing or truncated.
  package func header(of file: BackupFile) -> SnapshotDescriptor? {
    try? BackupAudit.open(file, in: files).descriptor
  }

  /// The cluster of a file that makes a restore from this directory fail, or return another
  /// cluster's state. Earlier epochs do neither.
  package func foreignCluster() throws(FileFault) -> ClusterID? {
    try files.list("").lazy.compactMap { BackupFile(name: $0)?.cluster }.first {
      $0.number != cluster.number || $0.epoch >= cluster.epoch && $0 != cluster
    }
  }

  /// Writes a log file; none for no entries.
  /// - Parameter end: the state after the last of them.
  package func write(
    _ entries: ArraySlice<Entry>, _ end: SnapshotDescriptor, now: UInt64
  ) throws(LogFault) -> BackupFile? {
    guard let first = entries.first else { return nil }
    var bytes = ByteWriter(capacity: entries.reduce(0) { $0 + EntryFormat.size(of: $1) })
    for entry in entries { EntryFormat.write(entry, to: &bytes) }
    let file = file(.log, from: first.index.number, end, now)
    try write(file, end, [bytes.bytes])
    return file
  }

  /// Writes a snapshot.
  /// - Parameters:
  ///   - rest: is called with the bytes of each step, and may take its time.
  ///   - decodes: whether the state in the file of that name can be loaded.
  package func write(
    _ view: StoreView, _ descriptor: SnapshotDescriptor, now: UInt64, rest: (Int) -> Void,
    decodes: (String) -> Bool
  ) throws(LogFault) -> BackupFile {
    let file = file(.snapshot, from: 1, descriptor, now)
    try write(file, descriptor, SnapshotEncoder(view), rest: rest, decodes: decodes)
    return file
  }

  /// Records that `state` contains every write that was committed before `time`.
  /// - Parameter snapshot: the start of the chain that leads to `state`.
  package func writeHeartbeat(
    _ state: SnapshotDescriptor, at time: LogTime, after snapshot: BackupFile
  ) throws(LogFault) {
    try write(snapshot.heartbeat, state, [BackupHeartbeat(state: state, time: time).body])
  }

  private func file(
    _ kind: BackupFile.Kind, from first: UInt64, _ end: SnapshotDescriptor, _ now: UInt64
  ) -> BackupFile {
    BackupFile(
      kind: kind, made: now, cluster: cluster, node: node,
      entries: first...end.position.index.number)
  }

  private func write(
    _ file: BackupFile, _ end: SnapshotDescriptor, _ chunks: some Sequence<[UInt8]>,
    rest: (Int) -> Void = { _ in }, decodes: (String) -> Bool = { _ in true }
  ) throws(LogFault) {
    var writer = try SnapshotWriter(files, end, name: file.name)
    for chunk in chunks {
      try writer.append(chunk[...])
      rest(chunk.count)
    }
    _ = try writer.finish()
    do throws(LogFault) {
      try SnapshotReader(files, path: file.name).verify()
      guard decodes(file.name) else {
        throw .damaged(
          Damage(path: file.name, offset: 0, finding: "the snapshot's state cannot be decoded"))
      }
    } catch {
      try? files.remove(file.name)
      throw error
    }
  }

  /// Leaves the newest intact snapshots, and everything after the oldest of them. A damaged
  /// snapshot does not count: the one before it has to stand in for it.
  /// - Parameter corrupt: snapshots whose damage does not show in their headers.
  package func prune(keeping count: Int, corrupt: [BackupFile] = []) throws(FileFault) {
    let own = BackupFile.all(try files.list("")).filter(isOwn)
    let intact = own.filter {
      $0.kind == .snapshot && !corrupt.contains($0) && header(of: $0) != nil
    }
    let kept = intact.suffix(count).flatMap { [$0, $0.heartbeat] }
    guard let oldest = kept.first?.entries.upperBound else { return }
    for file in own where file.entries.upperBound <= oldest && !kept.contains(file) {
      try files.remove(file.name)
    }
  }
}

extension BackupWriter: Sendable where Files: Sendable {}
