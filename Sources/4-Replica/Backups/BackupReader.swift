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
    fileprivate let base: SnapshotDescriptor
    /// No later entry is there: what was written after this state, if anything, is unknown.
    package fileprivate(set) var isLast = true

    /// For a snapshot of it.
    package var descriptor: SnapshotDescriptor {
      SnapshotDescriptor(
        position: position, logTime: store.appliedTime, membership: base.membership,
        cluster: base.cluster, stateHash: store.stateHash)
    }
  }

  /// Why there is no state of that second.
  package enum Fault: Error, Equatable {
    case empty
    case severalClusters
    case tooEarly(oldest: LogTime)
    /// Entries are missing behind the first time; a snapshot goes on at the second.
    case gap(after: LogTime, until: LogTime?)
    case damaged(file: String)
  }

  private let files: Files
  private let all: [BackupFile]

  package init(_ files: Files) throws(FileFault) {
    self.files = files
    all = BackupFile.all(try files.list(""))
  }

  /// The state at the end of a second; without one, the newest.
  /// - Parameter load: reads a snapshot; nil: it is damaged, and the one before takes its place.
  package func state(at time: LogTime?, load: (_ name: String) -> Store?) throws(Fault) -> State {
    guard all.allSatisfy({ $0.cluster.number == all[0].cluster.number }) else {
      throw .severalClusters
    }
    let end = LogTime(milliseconds: time.map { $0.milliseconds / 1000 * 1000 + 999 } ?? .max)
    let snapshots = snapshots()
    guard let oldest = snapshots.first else { throw .empty }
    let earlier = snapshots.filter { $0.head.logTime <= end }
    guard let best = earlier.last else { throw .tooEarly(oldest: oldest.head.logTime) }
    for (name, head) in earlier.reversed() where head.cluster == best.head.cluster {
      guard var state = load(name).map({ State(store: $0, position: head.position, base: head) })
      else { continue }
      try replay(&state, until: end)
      let goesOn = all.contains {
        $0.cluster == head.cluster && $0.entries.upperBound > state.position.index.number
      }
      guard state.isLast, goesOn else { return state }
      throw .gap(
        after: state.store.appliedTime, until: snapshots.map(\.head.logTime).first { $0 > end })
    }
    throw .damaged(file: best.name)
  }

  /// Those whose header can be read, the oldest first.
  private func snapshots() -> [(name: String, head: SnapshotDescriptor)] {
    let snapshots = all.filter { $0.kind == .snapshot }
    return snapshots.sorted { $0.cluster.epoch < $1.cluster.epoch }.compactMap { file in
      (try? SnapshotReader(files, path: file.name)).map { (file.name, $0.descriptor) }
    }
  }

  private func replay(_ state: inout State, until end: LogTime) throws(Fault) {
    var damaged: String?
    for file in all where file.kind == .log && file.cluster == state.base.cluster {
      guard file.entries.contains(state.position.index.next.number) else { continue }
      guard let (entries, head) = read(file) else {
        damaged = file.name
        continue
      }
      damaged = nil
      for entry in entries where entry.index == state.store.appliedIndex.next {
        guard entry.logTime <= end else {
          state.isLast = false
          return
        }
        _ = state.store.apply(entry)
        state.position = entry.position
      }
      guard state.store.stateHash == head.stateHash else { throw .damaged(file: file.name) }
    }
    if let damaged { throw .damaged(file: damaged) }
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
