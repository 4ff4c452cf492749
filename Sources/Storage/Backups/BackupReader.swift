internal import BinaryCodec
internal import EntryFormat
package import KeyValueStore
package import RaftTypes
package import WriteAheadLog

/// Makes the state of any second from a backup directory: the last snapshot before it, and the
/// entries since.
///
/// All nodes apply the same entries, so the files of one fill the gaps of another.
package struct BackupReader<Files: FileSystem> {
  /// A state, and where it stands in the log.
  package struct State {
    package fileprivate(set) var store: Store
    fileprivate var position: LogPosition
    fileprivate var membership: Membership
    fileprivate let base: SnapshotDescriptor
    /// What was written after this time, if anything, is unknown. Nil if the state is known to be
    /// that of the requested second.
    package fileprivate(set) var completeUntil: LogTime?
    /// A node had backed up later entries by this time, but their files are not in the directory.
    package fileprivate(set) var missingUntil: LogTime?
    /// The directory also has a later epoch, whose backups go on.
    package fileprivate(set) var hasLaterEpoch = false

    /// For a snapshot of it.
    package var descriptor: SnapshotDescriptor {
      SnapshotDescriptor(
        position: position, logTime: store.appliedTime, membership: membership,
        cluster: base.cluster, stateHash: store.stateHash)
    }
  }

  /// Why there is no state of that second.
  package enum Fault: Error, Equatable {
    case empty
    case severalClusters
    case tooEarly(oldest: LogTime)
    /// Entries are missing after the first time; a snapshot goes on at the second.
    case gap(after: LogTime, until: LogTime?)
    case damaged(file: String)
    /// The file cannot be opened. It may be intact, so nothing older takes its place.
    case unreadable(FileFault)
  }

  private let files: Files
  private let all: [BackupFile]
  private let heartbeats: [BackupHeartbeat]

  /// - Parameter selector: nil for all files.
  package init(_ files: Files, only selector: BackupSelector? = nil) throws(FileFault) {
    self.files = files
    func list() throws(FileFault) -> [BackupFile] {
      BackupFile.all(try files.list("")).filter { selector?.matches($0.cluster) ?? true }
    }
    // Before the listing: a node that runs replaces them, and would be ahead of the listed files.
    heartbeats = try list().filter { $0.kind == .heartbeat }
      .compactMap { BackupHeartbeat($0, in: files) }
    all = try list()
  }

  /// The separate histories that the files belong to. A state can be made of only one.
  package var histories: [BackupSelector] { BackupSelector.histories(of: all.map(\.cluster)) }

  /// When the first and the last file were begun.
  package var period: ClosedRange<LogTime>? {
    let times = all.map { LogTime(milliseconds: min($0.made, .max / 1000) * 1000) }
    guard let first = times.min(), let last = times.max() else { return nil }
    return first...last
  }

  /// An earlier epoch that made backups after the last of `epoch`, as a cluster does after a
  /// recovery drill. The files cannot show which of the two was kept.
  package func earlierEpoch(outliving epoch: ClusterID) -> ClusterID? {
    let files = all.filter { $0.kind != .heartbeat }
    let last = files.filter { $0.cluster == epoch }.map(\.made).max() ?? .max
    return files.first { $0.cluster.epoch < epoch.epoch && $0.made > last }?.cluster
  }

  /// The last known membership of each epoch of `cluster`. It is read from file headers, so that a
  /// gap in the log hides no member.
  package func newestMemberships(of cluster: ClusterID) -> [Membership] {
    var heads = heartbeats.map(\.state)
    for file in all.sorted(by: { $0.entries.upperBound > $1.entries.upperBound }) {
      let isCovered = heads.contains {
        $0.cluster == file.cluster && $0.position.index.number >= file.entries.upperBound
      }
      guard !isCovered, let reader = try? SnapshotReader(files, path: file.name) else { continue }
      heads.append(reader.descriptor)
    }
    return heads.filter { head in
      head.cluster.number == cluster.number
        && !heads.contains { $0.cluster == head.cluster && $0.position.index > head.position.index }
    }.map(\.membership)
  }

  /// The time of the newest heartbeat; nil in a directory that has none.
  package var lastHeartbeat: LogTime? { heartbeats.map(\.time).max() }

  /// The state at the end of a second; without one, the newest.
  /// - Parameter load: reads a snapshot; nil: it is damaged, and the one before takes its place.
  package func state(at time: LogTime?, load: (_ name: String) -> Store?) throws(Fault) -> State {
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
    // An earlier epoch lacks the writes of a later one whose snapshots are all damaged.
    for file in all where file.kind == .snapshot && file.cluster.epoch > best.head.cluster.epoch {
      let hasIntact = snapshots.contains { $0.head.cluster == file.cluster }
      if !hasIntact, file.made <= end.milliseconds / 1000 { throw .damaged(file: file.name) }
    }
    for (name, head) in earlier.reversed() where head.cluster == best.head.cluster {
      guard let store = load(name) else { continue }
      var state = State(
        store: store, position: head.position, membership: head.membership, base: head)
      if try replay(&state, until: end) { return state }
      let (index, hash) = (state.position.index, state.store.stateHash)
      let heartbeats = self.heartbeats.filter { $0.state.cluster == head.cluster }
      let idle = heartbeats.filter { $0.state.stateHash == hash }.map(\.time)
      let known = idle.reduce(state.store.appliedTime, max)
      if known > end { return state }
      let goesOn = all.contains {
        $0.kind != .heartbeat && $0.cluster == head.cluster && $0.entries.upperBound > index.number
      }
      guard !goesOn else {
        throw .gap(after: known, until: snapshots.map(\.head.logTime).first { $0 > end })
      }
      state.completeUntil = known
      state.hasLaterEpoch = all.contains { $0.cluster.epoch > head.cluster.epoch }
      state.missingUntil = heartbeats.filter { $0.state.position.index > index }.map(\.time).max()
      return state
    }
    throw .damaged(file: best.name)
  }

  private func checkIsReadable(_ file: BackupFile) throws(Fault) {
    do throws(FileFault) { _ = try files.open(file.name) } catch {
      // A running node may have pruned it since the listing.
      if case .notFound = error { return }
      throw .unreadable(error)
    }
  }

  /// Whether the epoch of this snapshot began only after `time`, from a state that the epoch before
  /// had left behind. Its first snapshot carries the log time of that old state, so by log time
  /// alone it would hide the rest of the earlier epoch.
  private func wasRestored(_ head: SnapshotDescriptor, after time: LogTime) -> Bool {
    let begun = all.lazy.filter { $0.cluster == head.cluster }.map(\.made).min() ?? 0
    return begun > time.milliseconds / 1000
      && all.contains {
        $0.cluster.epoch < head.cluster.epoch && $0.made >= head.logTime.milliseconds / 1000
      }
  }

  /// Those whose header can be read, the oldest first.
  private func snapshots() -> [(name: String, head: SnapshotDescriptor)] {
    let snapshots = all.filter { $0.kind == .snapshot }
    return snapshots.sorted { $0.cluster.epoch < $1.cluster.epoch }.compactMap { file in
      (try? SnapshotReader(files, path: file.name)).map { (file.name, $0.descriptor) }
    }
  }

  /// - Returns: whether an entry after `end` was reached.
  private func replay(_ state: inout State, until end: LogTime) throws(Fault) -> Bool {
    var damaged: BackupFile?
    for file in all where file.kind == .log && file.cluster == state.base.cluster {
      guard file.entries.contains(state.position.index.next.number) else { continue }
      guard let (entries, head) = read(file) else {
        damaged = file
        continue
      }
      damaged = nil
      // The hash is that of the file's end, so the entries after `end` are applied too.
      var wanted: State?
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
      var packed = try SnapshotReader(files, path: file.name)
      var bytes: [UInt8] = []
      while let chunk = try packed.next() {
        guard bytes.count < Limits.readBytes else { return nil }
        bytes += chunk
      }
      var reader = ByteReader(bytes)
      var entries: [Entry] = []
      while reader.remaining > 0 { entries.append(try EntryFormat.read(from: &reader)) }
      return (entries, packed.descriptor)
    } catch {
      return nil
    }
  }
}
