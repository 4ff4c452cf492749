internal import BinaryCodec
internal import EntryFormat
package import KeyValueStore
package import RaftTypes
package import WriteAheadLog

/// Writes one node's files in a backup directory, leaving other nodes' files untouched.
///
/// Log files use the snapshot file format: compressed and checksummed, with the state hash after
/// their last entry in the header.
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

  /// Lists this node's backup files and removes partial files left by a crash.
  package func open() throws(FileSystemError) -> [BackupFile] {
    let names = try files.list("")
    let suffix = ".partial"
    for name in names where name.hasSuffix(suffix) {
      guard BackupFile(name: String(name.dropLast(suffix.count))).map(isOwn) == true else {
        continue
      }
      try files.remove(name)
    }
    return BackupFile.all(names).filter(isOwn)
  }

  /// Reads a backup file's header. Returns nil if the file is missing, truncated or does not match
  /// its name.
  package func header(of file: BackupFile) -> SnapshotDescriptor? {
    try? BackupVerifier.open(file, in: files).descriptor
  }

  /// Looks for files of another cluster that would make a restore from this directory fail or
  /// return the wrong state, and returns that cluster's ID. Another recovery epoch (generation
  /// after a disaster recovery) of this cluster also counts, unless it is an earlier one.
  package func foreignCluster() throws(FileSystemError) -> ClusterID? {
    try files.list("").lazy.compactMap { BackupFile(name: $0)?.cluster }.first {
      $0.number != cluster.number || $0.epoch >= cluster.epoch && $0 != cluster
    }
  }

  /// Writes a log file, or returns nil if `entries` is empty.
  /// - Parameter end: the state after the last entry.
  package func write(
    _ entries: ArraySlice<Entry>, _ end: SnapshotDescriptor, now: UInt64
  ) throws(LogError) -> BackupFile? {
    guard let first = entries.first else { return nil }
    var bytes = ByteWriter(capacity: entries.reduce(0) { $0 + EntryFormat.size(of: $1) })
    for entry in entries { EntryFormat.write(entry, to: &bytes) }
    let file = file(.log, from: first.index.number, end, now)
    try write(file, end, [bytes.bytes])
    return file
  }

  /// Writes and verifies a snapshot.
  /// - Parameter throttle: called with the size of each chunk written. May block.
  /// - Parameter canDecode: checks that the state in the named file can be loaded.
  package func write(
    _ view: StoreView, _ descriptor: SnapshotDescriptor, now: UInt64, throttle: (Int) -> Void,
    canDecode: (String) -> Bool
  ) throws(LogError) -> BackupFile {
    let file = file(.snapshot, from: 1, descriptor, now)
    try write(file, descriptor, SnapshotEncoder(view), throttle: throttle, canDecode: canDecode)
    return file
  }

  /// Writes a heartbeat file, which records that `state` contains every write committed before
  /// `time`.
  /// - Parameter snapshot: the snapshot from which a restore of `state` would start.
  package func writeHeartbeat(
    _ state: SnapshotDescriptor, at time: LogTime, after snapshot: BackupFile
  ) throws(LogError) {
    try write(snapshot.heartbeat, state, [BackupFreshnessRecord(state: state, time: time).body])
  }

  private func file(
    _ kind: BackupFile.Kind, from first: UInt64, _ end: SnapshotDescriptor, _ now: UInt64
  ) -> BackupFile {
    BackupFile(
      kind: kind, createdAt: now, cluster: cluster, node: node,
      entries: first...end.position.index.number)
  }

  private func write(
    _ file: BackupFile, _ end: SnapshotDescriptor, _ chunks: some Sequence<[UInt8]>,
    throttle: (Int) -> Void = { _ in }, canDecode: (String) -> Bool = { _ in true }
  ) throws(LogError) {
    var writer = try SnapshotWriter(files, end, name: file.name)
    for chunk in chunks {
      try writer.append(chunk[...])
      throttle(chunk.count)
    }
    _ = try writer.finish()
    do throws(LogError) {
      try SnapshotReader(files, path: file.name).verify()
      guard canDecode(file.name) else {
        throw .damaged(
          CorruptionReport(
            path: file.name, offset: 0, finding: "the snapshot's state cannot be decoded"))
      }
    } catch {
      try? files.remove(file.name)
      throw error
    }
  }

  /// Deletes this node's old backups, keeping the newest `count` intact snapshots and all files
  /// after the oldest of them. A corrupt snapshot is not counted, because a restore must fall back
  /// to the snapshot before it.
  /// - Parameter corrupt: snapshots known to be corrupt despite valid headers.
  package func prune(keeping count: Int, corrupt: [BackupFile] = []) throws(FileSystemError) {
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
