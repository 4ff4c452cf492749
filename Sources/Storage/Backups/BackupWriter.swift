internal import BinaryCodec
internal import ClientProtocol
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

  /// This node's files since the last rollback, and that rollback's time. The writer never extends
  /// or deletes other files.
  private func currentHistory(among names: [String]) -> (files: [BackupFile], since: UInt64) {
    let all = BackupFile.all(names).filter { $0.cluster == cluster }
    let isMarked = all.contains { $0.kind == .rollback }
    let since = isMarked ? BackupRollback.all(in: all).last?.second ?? 0 : 0
    return (all.filter { isOwn($0) && $0.kind != .rollback && $0.createdAt >= since }, since)
  }

  /// Reads what earlier processes have left, and removes the partial files of a crash.
  package func open(snapshotInterval: UInt64) throws(FileSystemError) -> BackupJob.Outcome {
    let names = try files.list("")
    let suffix = ".partial"
    for name in names where name.hasSuffix(suffix) {
      guard BackupFile(name: String(name.dropLast(suffix.count))).map(isOwn) == true else {
        continue
      }
      try files.remove(name)
    }
    let (own, since) = currentHistory(among: names)
    let plan = BackupPlanner(own, snapshotInterval: snapshotInterval, header: header)
    let all = BackupFile.all(names).filter { $0.cluster == cluster }
    func latestSecond(of listed: [BackupFile]) -> UInt64 {
      let heartbeats = listed.filter { $0.kind == .heartbeat }
      let times = heartbeats.map { BackupFreshnessRecord($0, in: files)?.time }
      let seconds = (times + [plan.previousRunEnd?.logTime]).map { ($0?.milliseconds ?? 0) / 1000 }
      return min((seconds + listed.map(\.createdAt)).max() ?? 0, UInt64(UInt32.max))
    }
    return .opened(
      plan, since: since, latestSecond: (latestSecond(of: own), latestSecond(of: all)),
      rollback: all.last { $0.kind == .rollback }.map { Revision($0.entries.upperBound) })
  }

  /// Durably creates the marker of a rollback.
  func mark(_ marker: BackupFile) throws(FileSystemError) {
    if (try? files.open(marker.name)) == nil { try files.create(marker.name).sync() }
    try files.syncDirectory("")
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
  ) throws -> BackupFile? {
    guard let first = entries.first else { return nil }
    var bytes = ByteWriter(capacity: entries.reduce(0) { $0 + EntryFormat.size(of: $1) })
    for entry in entries { EntryFormat.write(entry, to: &bytes) }
    let file = file(.log, from: first.index.number, end, now)
    try write(file, end, [bytes.bytes])
    return file
  }

  /// Writes and verifies a snapshot.
  /// - Parameter throttle: called with the size of each chunk before it is written. May block, or
  ///   throw to abandon the snapshot.
  /// - Parameter canDecode: checks that the state in the named file can be loaded.
  package func write(
    _ view: StoreView, _ descriptor: SnapshotDescriptor, now: UInt64,
    throttle: (Int) throws -> Void, canDecode: (String) -> Bool
  ) throws -> BackupFile {
    let file = file(.snapshot, from: 1, descriptor, now)
    try write(file, descriptor, SnapshotEncoder(view), throttle: throttle, canDecode: canDecode)
    return file
  }

  /// Writes a heartbeat file, which records that `state` contains every write committed before
  /// `time`.
  /// - Parameter snapshot: the snapshot from which a restore of `state` would start.
  package func writeHeartbeat(
    _ state: SnapshotDescriptor, at time: LogTime, after snapshot: BackupFile
  ) throws {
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
    throttle: (Int) throws -> Void = { _ in }, canDecode: (String) -> Bool = { _ in true }
  ) throws {
    var writer = try SnapshotWriter(files, end, name: file.name)
    for chunk in chunks {
      do { try throttle(chunk.count) } catch {
        writer.cancel()
        throw error
      }
      try writer.append(chunk[...])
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

  /// Deletes the oldest chains of this node and history, but never the newest. A corrupt snapshot
  /// begins no chain, because a restore must fall back to the snapshot before it.
  /// - Parameter count: given the number of chains, returns how many to keep.
  /// - Returns: whether there was anything to delete.
  @discardableResult
  package func prune(_ retention: BackupJob.Retention, keeping count: (Int) -> Int)
    throws(FileSystemError) -> Bool
  {
    guard let newest = retention.newest else { return false }
    let own = currentHistory(among: try files.list("")).files.filter {
      $0 == newest || $0.kind != .snapshot || $0.createdAt != retention.pendingSince
    }
    // Put `newest` last explicitly. In an idle cluster, snapshots share an index and sort by time,
    // and the clock may have gone back.
    let snapshots = own.filter { $0.kind == .snapshot && $0 != newest } + [newest]
    let intact = snapshots.filter { !retention.corrupt.contains($0) && header(of: $0) != nil }
    let kept = (intact.suffix(max(1, count(intact.count))) + [newest]).flatMap {
      [$0, $0.heartbeat]
    }
    guard let oldest = kept.first?.entries.upperBound, !intact.isEmpty else { return false }
    let expired = own.filter { $0.entries.upperBound <= oldest && !kept.contains($0) }
    for file in expired {
      // The other queue may be deleting the same files.
      do throws(FileSystemError) { try files.remove(file.name) } catch {
        guard case .notFound = error else { throw error }
      }
    }
    return !expired.isEmpty
  }
}

extension BackupWriter: Sendable where Files: Sendable {}
