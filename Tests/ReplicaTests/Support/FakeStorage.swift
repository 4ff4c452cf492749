import BinaryCodec
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import Replica

/// In-memory storage that completes jobs immediately unless a test stalls it.
struct FakeStorage {
  /// While true, no job completes.
  var isStalled = false
  /// How long a sync takes. A batch needs one for its log writes, and two for its hard state.
  var syncTime = TimeSpan.zero
  private var batch: (count: Int, end: Instant)?
  private(set) var waiting: [StorageJob] = []
  private(set) var hardState = HardState.blank
  private(set) var base = LogPosition.origin
  private(set) var entries: [Entry] = []
  var snapshot: (SnapshotDescriptor, StoreView)?
  /// The entry that a restart finds corrupt.
  var corrupt: LogPosition?

  var last: LogPosition { entries.last?.position ?? base }

  init(genesis: Entry, level: FeatureLevel = .newest) {
    let raise = Entry(
      position: LogPosition(term: .zero, index: LogIndex(2)), logTime: .zero, payload: .level(level)
    )
    entries = [genesis, raise]
  }

  mutating func submit(_ jobs: [StorageJob]) { waiting += jobs }

  /// Runs the queued jobs and returns their completions.
  mutating func runPendingJobs(at now: Instant = .distantFuture) -> [ReplicaInput] {
    guard !isStalled, !waiting.isEmpty else { return [] }
    let (count, end) = batch ?? (waiting.count, syncTime == .zero ? now : now + batchTime)
    batch = now < end ? (count, end) : nil
    guard now >= end else { return [] }
    let jobs = Array(waiting.prefix(count))
    waiting.removeFirst(count)
    return jobs.compactMap { job in
      switch job {
      case .hardState(let saved):
        hardState = saved
        return .hardStateSaved(saved)
      case .log(let write):
        perform(write.change)
        return .logSynced(LogWriteCompletion(sequence: write.sequence, position: last))
      case .compact, .restore, .rewrite: return nil
      }
    }
  }

  private var batchTime: TimeSpan {
    let hasLog = waiting.contains { if case .log = $0 { true } else { false } }
    let hasHardState = waiting.contains { if case .hardState = $0 { true } else { false } }
    return syncTime * ((hasLog ? 1 : 0) + (hasHardState ? 2 : 0))
  }

  /// Simulates a power failure, which discards the queued jobs.
  mutating func crash() { (waiting, batch) = ([], nil) }

  private mutating func perform(_ change: LogWrite.Change) {
    switch change {
    case .append(let new):
      entries.removeAll { $0.index >= (new.first?.index ?? .zero) }
      entries += new
    case .fill: break
    case .reset(let snapshot):
      base = snapshot.position
      entries = []
    }
  }

  var recovered: RecoveredRaftState {
    RecoveredRaftState(
      ballot: hardState, incarnation: DiskIncarnation(1), snapshot: snapshot?.0, base: base,
      slots: entries.map { $0.position == corrupt ? .faulty($0.position) : .entry($0) })
  }

  /// The state of the snapshot, as a node loads it.
  var store: Store {
    guard let (descriptor, view) = snapshot else { return Store() }
    return Self.load(view, descriptor)
  }

  /// Builds a store by encoding and decoding a snapshot of `view`.
  static func load(_ view: StoreView, _ descriptor: SnapshotDescriptor) -> Store {
    do throws(SnapshotError) {
      var decoder = SnapshotDecoder()
      for chunk in SnapshotEncoder(view) { try decoder.consume(chunk[...]) }
      return try decoder.finish(stateHash: descriptor.stateHash)
    } catch {
      preconditionFailure("a snapshot does not load: \(error)")
    }
  }
}
