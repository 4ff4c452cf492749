internal import BinaryCodec
internal import Determinism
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
    /// A truncated file with writes after this state. Set only if no intact file follows it.
    package fileprivate(set) var cutOffFile: String?
    /// The rollbacks in this state's recovery epoch, with the end of the history that each one
    /// lost, and whether this state is from that history.
    package fileprivate(set) var rollbacks: [(time: LogTime, lostUntil: LogTime?, isChosen: Bool)] =
      []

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
    /// `intactUntil` is the end of the files before the corrupt one, if they were replayed.
    case damaged(file: String, intactUntil: LogTime? = nil)
    /// The file needs a later release. Falling back to older files would lose its writes.
    case newerFormat(file: String, NewerFormatError)
    /// A backup file cannot be opened. The file may still be intact, so the restore fails instead
    /// of falling back to an older backup.
    case unreadable(FileSystemError)
  }

  private let files: Files
  private var all: [BackupFile]
  private let markers: [BackupFile]
  private var heartbeats: [BackupFreshnessRecord]
  /// Snapshots that are treated as absent, because their copy was interrupted.
  private var cutOffSnapshots: [BackupFile] = []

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
    let listed = try list()
    all = listed.filter { $0.kind != .rollback }
    markers = listed.filter { $0.kind == .rollback }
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
    // After a rollback, the newest files need not have the highest index.
    let newest = history(at: LogTime(milliseconds: .max)).reader.lastMemberships(of: cluster)
    return newest + lastMemberships(of: cluster).filter { !newest.contains($0) }
  }

  private func lastMemberships(of cluster: ClusterID) -> [Membership] {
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
  package func state(
    at time: LogTime?, load: (_ name: String) throws(NewerFormatError) -> Store?
  ) throws(RestoreError) -> RestoredState {
    guard histories.count <= 1 else { throw .severalClusters }
    for file in all where file.kind != .log { try checkIsReadable(file) }
    let end = LogTime(milliseconds: time.map { $0.milliseconds / 1000 * 1000 + 999 } ?? .max)
    var reader = self
    while true {
      let (narrowed, rollbacks) = reader.history(at: end)
      do throws(RestoreError) {
        var state = try narrowed.state(until: end, load: load)
        state.rollbacks = rollbacks[state.base.cluster.epochWord] ?? []
        return state
      } catch {
        // Continue as if the copy had ended just before a cut-off snapshot.
        guard case .damaged(let name, nil) = error, let file = BackupFile(name: name),
          isCutOff(file), reader.all.count(where: { $0.kind == .snapshot }) > 1
        else { throw error }
        reader.all.removeAll { $0 == file }
        reader.cutOffSnapshots.append(file)
      }
    }
  }

  /// The last time that can be restored without the named file and its successors, if any.
  func lastIntactTime(before name: String, load: (String) throws(NewerFormatError) -> Store?)
    -> LogTime?
  {
    guard let file = BackupFile(name: name) else { return nil }
    var reader = self
    reader.all.removeAll { $0.createdAt >= file.createdAt }
    return (try? reader.state(at: nil, load: load))?.completeUntil
  }

  private typealias Rollbacks = [(time: LogTime, lostUntil: LogTime?, isChosen: Bool)]

  /// Narrows each recovery epoch to the history that was running at `end`, or to the last one
  /// before it that has a snapshot. Also returns the rollbacks, by `epochWord`.
  private func history(at end: LogTime) -> (reader: Self, SortedMap<UInt64, Rollbacks>) {
    var (narrowed, found) = (self, SortedMap<UInt64, Rollbacks>())
    var clusters: [ClusterID] = []
    for file in all where !clusters.contains(file.cluster) { clusters.append(file.cluster) }
    for cluster in clusters {
      let own = (all + markers).filter { $0.cluster == cluster }
      let rollbacks = BackupRollback.all(in: own, conflict: conflict)
      guard !rollbacks.isEmpty else { continue }
      let histories = (0...rollbacks.count).map { number in
        var reader = narrowed
        reader.all.removeAll {
          $0.cluster == cluster
            && !rollbacks.history(number, includes: $0.entries.upperBound, writtenAt: $0.createdAt)
        }
        reader.heartbeats.removeAll {
          $0.state.cluster == cluster
            && !rollbacks.history(
              number, includes: $0.state.position.index.number, writtenAt: $0.second)
        }
        return reader
      }
      let running = rollbacks.count { $0.second <= end.milliseconds / 1000 }
      let chosen = histories[...running].lastIndex { reader in
        reader.all.contains { $0.cluster == cluster && $0.kind == .snapshot }
      }
      narrowed = histories[chosen ?? histories.firstIndex { $0.end(of: cluster) != nil } ?? running]
      found[cluster.epochWord] = rollbacks.indices.map { number in
        let time = LogTime(milliseconds: min(rollbacks[number].second, .max / 1000) * 1000)
        let last = LogTime(milliseconds: max(time.milliseconds, 1) - 1)
        return (time, histories[number].end(of: cluster).map { min($0, last) }, number == chosen)
      }
    }
    return (narrowed, found)
  }

  /// The last time in the files of `cluster`.
  private func end(of cluster: ClusterID) -> LogTime? {
    let own = all.reversed().lazy.filter { $0.cluster == cluster && $0.kind != .heartbeat }
    guard let last = own.compactMap(header).first else { return nil }
    return heartbeats.filter { $0.state.cluster == cluster }.map(\.time).reduce(last.logTime, max)
  }

  private func header(of file: BackupFile) -> SnapshotDescriptor? {
    try? SnapshotReader(files, path: file.name).descriptor
  }

  /// If `file` contradicts the end of `earlier`, returns the second in which its history began.
  private func conflict(_ file: BackupFile, with earlier: BackupFile) -> UInt64? {
    guard let old = header(of: earlier), let new = header(of: file) else { return nil }
    let entries = file.kind == .log ? (try? read(file))?.0 ?? [] : []
    let same = entries.first { $0.index == old.position.index }
    let (position, time) = (same?.position ?? new.position, same?.logTime ?? new.logTime)
    guard position.index <= old.position.index, old.contradicts(position, at: time) else {
      return nil
    }
    return (entries.first { $0.logTime > old.logTime }?.logTime ?? time).milliseconds / 1000
  }

  /// Whether the file lacks its end, as opposed to having been overwritten.
  private func isCutOff(_ file: BackupFile) -> Bool {
    do throws(LogError) {
      return try !SnapshotReader(files, path: file.name).endsWithHeader()
    } catch {
      guard case .damaged(let damage) = error else { return false }
      return damage.finding == "the file is truncated"
    }
  }

  /// Restores from the files of one history.
  private func state(until end: LogTime, load: (String) throws(NewerFormatError) -> Store?)
    throws(RestoreError) -> RestoredState
  {
    let snapshots = try snapshots()
    guard let oldest = snapshots.first else {
      throw all.last { $0.kind == .snapshot }.map { .damaged(file: $0.name) } ?? .empty
    }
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
      let loaded: Store?
      do throws(NewerFormatError) { loaded = try load(name) } catch {
        throw .newerFormat(file: name, error)
      }
      guard let store = loaded else { continue }
      var state = RestoredState(
        store: store, position: head.position, membership: head.membership, base: head)
      let (isPastEnd, damaged) = try replay(&state, until: end)
      guard !isPastEnd else { return state }
      let next = snapshots.map(\.head.logTime).first { $0 > end }
      try recordWhyReplayStopped(of: &state, before: end, damaged: damaged, nextSnapshot: next)
      return state
    }
    throw .damaged(file: best.name)
  }

  /// Records why the replay stopped before `end`, or throws if later files depend on what is lost.
  private func recordWhyReplayStopped(
    of state: inout RestoredState, before end: LogTime, damaged: BackupFile?, nextSnapshot: LogTime?
  ) throws(RestoreError) {
    let (cluster, index) = (state.base.cluster, state.position.index)
    let heartbeats = heartbeats.filter { $0.state.cluster == cluster }
    let idle = heartbeats.filter { $0.state.stateHash == state.store.stateHash }.map(\.time)
    let known = idle.reduce(state.store.appliedTime, max)
    if known > end { return }
    let later = all.filter {
      $0.kind != .heartbeat && $0.cluster == cluster && $0.entries.upperBound > index.number
    }
    // Accept the state if all later files are truncated, as by an interrupted copy. Otherwise
    // writes are missing, so accept only a request for the second of `known`, which the error
    // suggests.
    if later.allSatisfy(isCutOff) {
      let skipped = cutOffSnapshots.first { $0.createdAt >= known.milliseconds / 1000 }
      state.cutOffFile = (later.first ?? skipped)?.name
    } else if known.milliseconds / 1000 != end.milliseconds / 1000 {
      throw damaged.map { .damaged(file: $0.name, intactUntil: known) }
        ?? .gap(after: known, until: nextSnapshot)
    }
    state.completeUntil = known
    state.hasLaterEpoch = (all + cutOffSnapshots).contains { $0.cluster.epoch > cluster.epoch }
    state.missingUntil = heartbeats.filter { $0.state.position.index > index }.map(\.time).max()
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
  private func snapshots() throws(RestoreError) -> [(name: String, head: SnapshotDescriptor)] {
    let snapshots = all.filter { $0.kind == .snapshot }
    var readable: [(name: String, head: SnapshotDescriptor)] = []
    for file in snapshots.sorted(by: { $0.cluster.epoch < $1.cluster.epoch }) {
      do throws(LogError) {
        readable.append((file.name, try SnapshotReader(files, path: file.name).descriptor))
      } catch {
        if let newer = NewerFormatError(error) { throw .newerFormat(file: file.name, newer) }
      }
    }
    return readable
  }

  /// Applies the backed-up log entries to `state`, up to the time `end`.
  /// - Returns: whether the replay reached an entry later than `end`, or else the corrupt file that
  ///   stopped it, if any.
  private func replay(_ state: inout RestoredState, until end: LogTime) throws(RestoreError)
    -> (isPastEnd: Bool, damaged: BackupFile?)
  {
    var damaged: BackupFile?
    for file in all where file.kind == .log && file.cluster == state.base.cluster {
      guard file.entries.contains(state.position.index.next.number) else { continue }
      guard let (entries, head) = try read(file) else {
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
        return (true, nil)
      }
    }
    if let damaged { try checkIsReadable(damaged) }
    return (false, damaged)
  }

  /// Returns nil if the file is corrupt.
  private func read(_ file: BackupFile) throws(RestoreError) -> ([Entry], SnapshotDescriptor)? {
    var bytes: [UInt8] = []
    let head: SnapshotDescriptor
    do throws(LogError) {
      var fileReader = try SnapshotReader(files, path: file.name)
      while let chunk = try fileReader.next() {
        guard bytes.count < Limits.readBytes else { return nil }
        bytes += chunk
      }
      head = fileReader.descriptor
    } catch {
      if let newer = NewerFormatError(error) { throw .newerFormat(file: file.name, newer) }
      return nil
    }
    var reader = ByteReader(bytes)
    var entries: [Entry] = []
    do throws(BinaryDecodingError) {
      while reader.remaining > 0 { entries.append(try EntryFormat.read(from: &reader)) }
    } catch {
      throw .newerFormat(file: file.name, NewerFormatError(error))
    }
    for entry in entries {
      if let newer = NewerFormatError(entry) { throw .newerFormat(file: file.name, newer) }
    }
    return (entries, head)
  }
}
