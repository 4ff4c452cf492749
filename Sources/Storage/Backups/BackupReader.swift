internal import BinaryCodec
internal import EntryFormat
package import KeyValueStore
package import RaftTypes
package import WriteAheadLog

/// Point-in-time restore: rebuilds the state at a given second from the last snapshot before it and
/// the entries that follow.
///
/// All nodes apply the same entries, so one node's files can fill gaps in another's.
package struct BackupReader<Files: FileSystem> {
  /// A restored store and its log position.
  package struct RestoredState {
    package fileprivate(set) var store: Store
    fileprivate var position: LogPosition
    fileprivate var membership: Membership
    fileprivate let base: SnapshotDescriptor
    /// The time after which writes may be missing. Nil if the state is known to be complete for the
    /// requested second.
    package fileprivate(set) var completeUntil: LogTime?
    /// Set if a heartbeat file shows that a node backed up later entries whose log files are
    /// missing from the directory. The value is the time of the newest such heartbeat.
    package fileprivate(set) var missingUntil: LogTime?
    /// Whether the directory also contains backups from a later recovery epoch (the cluster's
    /// generation after a disaster recovery).
    package fileprivate(set) var hasLaterEpoch = false

    /// The descriptor for a snapshot of this state.
    package var descriptor: SnapshotDescriptor {
      SnapshotDescriptor(
        position: position, logTime: store.appliedTime, membership: membership,
        cluster: base.cluster, stateHash: store.stateHash)
    }
  }

  /// The reason why the requested state cannot be restored.
  package enum RestoreError: Error, Equatable {
    case empty
    case severalClusters
    case tooEarly(oldest: LogTime)
    /// Entries are missing after the time `after`. `until` is the time of the next snapshot, if
    /// any.
    case gap(after: LogTime, until: LogTime?)
    case damaged(file: String)
    /// A backup file cannot be opened. The file may still be intact, so the restore fails instead
    /// of falling back to an older backup.
    case unreadable(FileSystemError)
  }

  private let files: Files
  private let all: [BackupFile]
  private let heartbeats: [BackupFreshnessRecord]

  /// - Parameter selector: restricts the reader to one cluster's files, or nil to use all files.
  package init(_ files: Files, only selector: BackupSelector? = nil) throws(FileSystemError) {
    self.files = files
    func list() throws(FileSystemError) -> [BackupFile] {
      let listed = BackupFile.all(try files.list(""))
      return selector?.select(listed) ?? listed
    }
    // Read the heartbeats before listing the backup files. A running node keeps updating its
    // heartbeat, which could otherwise refer to log files created after the listing.
    heartbeats = try list().filter { $0.kind == .heartbeat }
      .compactMap { BackupFreshnessRecord($0, in: files) }
    all = try list()
  }

  /// The independent cluster histories in the directory. A restore requires exactly one.
  package var histories: [BackupSelector] { BackupSelector.histories(of: all.map(\.cluster)) }

  /// The creation times of the oldest and newest files.
  package var period: ClosedRange<LogTime>? {
    let times = all.map { LogTime(milliseconds: min($0.createdAt, .max / 1000) * 1000) }
    guard let first = times.min(), let last = times.max() else { return nil }
    return first...last
  }

  /// Returns an earlier recovery epoch (a generation of the cluster) whose backups continue after
  /// those of `epoch` end, if any. This happens when a disaster recovery was only a drill and the
  /// original cluster kept running. The files do not show which of the two clusters the operator
  /// kept.
  package func earlierEpoch(outliving epoch: ClusterID) -> ClusterID? {
    let files = all.filter { $0.kind != .heartbeat }
    let last = files.filter { $0.cluster == epoch }.map(\.createdAt).max() ?? .max
    return files.first { $0.cluster.epoch < epoch.epoch && $0.createdAt > last }?.cluster
  }

  /// The last known membership in each recovery epoch of `cluster`. It is read from file headers
  /// instead of by replaying the log, so members added after missing log files are still found.
  package func newestMemberships(of cluster: ClusterID) -> [Membership] {
    var headers = heartbeats.map(\.state)
    for file in all.sorted(by: { $0.entries.upperBound > $1.entries.upperBound }) {
      let isCovered = headers.contains {
        $0.cluster == file.cluster && $0.position.index.number >= file.entries.upperBound
      }
      guard !isCovered, let reader = try? SnapshotReader(files, path: file.name) else { continue }
      headers.append(reader.descriptor)
    }
    return headers.filter { head in
      head.cluster.number == cluster.number
        && !headers.contains {
          $0.cluster == head.cluster && $0.position.index > head.position.index
        }
    }.map(\.membership)
  }

  /// The newest time recorded in any node's heartbeat file, or nil if the backup directory has no
  /// such file.
  package var lastHeartbeat: LogTime? { heartbeats.map(\.time).max() }

  /// Restores the state at the end of the second containing `time`, or the latest state if `time`
  /// is nil.
  /// - Parameter load: loads a snapshot. Returns nil if it is corrupt, and the previous one is then
  ///   tried.
  package func state(at time: LogTime?, load: (_ name: String) -> Store?) throws(RestoreError)
    -> RestoredState
  {
    guard histories.count <= 1 else { throw .severalClusters }
    for file in all where file.kind != .log { try checkIsReadable(file) }
    let end = LogTime(milliseconds: time.map { $0.milliseconds / 1000 * 1000 + 999 } ?? .max)
    let snapshots = snapshots()
    guard let oldest = snapshots.first else { throw .empty }
    var earlier = snapshots.filter { $0.head.logTime <= end }
    while let last = earlier.last?.head, last.cluster != earlier.first?.head.cluster,
      wasRestored(last, after: end)
    {
      earlier.removeAll { $0.head.cluster == last.cluster }
    }
    guard let best = earlier.last else { throw .tooEarly(oldest: oldest.head.logTime) }
    // Fail if all snapshots of a later recovery epoch are corrupt. Falling back to an earlier epoch
    // would silently lose writes.
    for file in all where file.kind == .snapshot && file.cluster.epoch > best.head.cluster.epoch {
      let hasIntact = snapshots.contains { $0.head.cluster == file.cluster }
      if !hasIntact, file.createdAt <= end.milliseconds / 1000 { throw .damaged(file: file.name) }
    }
    for (name, head) in earlier.reversed() where head.cluster == best.head.cluster {
      guard let store = load(name) else { continue }
      var state = RestoredState(
        store: store, position: head.position, membership: head.membership, base: head)
      if try replay(&state, until: end) { return state }
      let (index, hash) = (state.position.index, state.store.stateHash)
      let heartbeats = self.heartbeats.filter { $0.state.cluster == head.cluster }
      let idle = heartbeats.filter { $0.state.stateHash == hash }.map(\.time)
      let known = idle.reduce(state.store.appliedTime, max)
      if known > end { return state }
      let hasLaterEntries = all.contains {
        $0.kind != .heartbeat && $0.cluster == head.cluster && $0.entries.upperBound > index.number
      }
      guard !hasLaterEntries else {
        throw .gap(after: known, until: snapshots.map(\.head.logTime).first { $0 > end })
      }
      state.completeUntil = known
      state.hasLaterEpoch = all.contains { $0.cluster.epoch > head.cluster.epoch }
      state.missingUntil = heartbeats.filter { $0.state.position.index > index }.map(\.time).max()
      return state
    }
    throw .damaged(file: best.name)
  }

  private func checkIsReadable(_ file: BackupFile) throws(RestoreError) {
    do throws(FileSystemError) { _ = try files.open(file.name) } catch {
      // A missing file is not an error: a running node may have pruned it since the directory was
      // listed.
      if case .notFound = error { return }
      throw .unreadable(error)
    }
  }

  /// Whether the snapshot comes from a cluster generation (recovery epoch) that was created after
  /// `time` by restoring an older backup. The first snapshot of such a generation carries the old
  /// backup's timestamp. Without this check, a restore would choose it instead of a snapshot of the
  /// generation that was running at `time`.
  private func wasRestored(_ head: SnapshotDescriptor, after time: LogTime) -> Bool {
    let startTime = all.lazy.filter { $0.cluster == head.cluster }.map(\.createdAt).min() ?? 0
    return startTime > time.milliseconds / 1000
      && all.contains {
        $0.cluster.epoch < head.cluster.epoch && $0.createdAt >= head.logTime.milliseconds / 1000
      }
  }

  /// The snapshots with a readable header, oldest first.
  private func snapshots() -> [(name: String, head: SnapshotDescriptor)] {
    let snapshots = all.filter { $0.kind == .snapshot }
    return snapshots.sorted { $0.cluster.epoch < $1.cluster.epoch }.compactMap { file in
      (try? SnapshotReader(files, path: file.name)).map { (file.name, $0.descriptor) }
    }
  }

  /// Applies the backed-up log entries to `state`, up to the time `end`.
  /// - Returns: whether the replay reached an entry later than `end`.
  private func replay(_ state: inout RestoredState, until end: LogTime) throws(RestoreError) -> Bool
  {
    var damaged: BackupFile?
    for file in all where file.kind == .log && file.cluster == state.base.cluster {
      guard file.entries.contains(state.position.index.next.number) else { continue }
      guard let (entries, head) = read(file) else {
        damaged = file
        continue
      }
      damaged = nil
      // The state hash in the file header describes the state after the file's last entry. To
      // verify it, apply all entries, and save the state as of `end` in `wanted`.
      var wanted: RestoredState?
      for entry in entries where entry.index == state.store.appliedIndex.next {
        if wanted == nil, entry.logTime > end { wanted = state }
        _ = state.store.apply(entry)
        state.position = entry.position
        if case .membership(let membership) = entry.payload { state.membership = membership }
      }
      guard state.store.stateHash == head.stateHash else { throw .damaged(file: file.name) }
      if let wanted {
        state = wanted
        return true
      }
    }
    guard let damaged else { return false }
    try checkIsReadable(damaged)
    throw .damaged(file: damaged.name)
  }

  private func read(_ file: BackupFile) -> ([Entry], SnapshotDescriptor)? {
    do {
      var fileReader = try SnapshotReader(files, path: file.name)
      var bytes: [UInt8] = []
      while let chunk = try fileReader.next() {
        guard bytes.count < Limits.readBytes else { return nil }
        bytes += chunk
      }
      var reader = ByteReader(bytes)
      var entries: [Entry] = []
      while reader.remaining > 0 { entries.append(try EntryFormat.read(from: &reader)) }
      return (entries, fileReader.descriptor)
    } catch {
      return nil
    }
  }
}
