internal import Determinism
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes

/// The log index that a node must have applied before it serves anything from its own state, so
/// that no client sees the node go back in time.
///
/// A node starts from its snapshot, and a follower applies entries before its own disk has them. So
/// after a crash not even the end of the log bounds what the node has served. A read index does
/// (§6.4): it covers everything that was committed before it was requested.
struct ReadFloor: Sendable {
  /// The ID of the internal read that determines the floor. Client request IDs start at 2^32.
  static let requestID: RequestID = 3

  /// Nil until a leader has confirmed a read, unless the last stop was clean.
  private(set) var index: LogIndex?
  /// When to request a read index, provided that there is a leader.
  private(set) var nextQuery: Instant

  init(_ index: LogIndex?, at now: Instant) {
    self.index = index
    nextQuery = index == nil ? now : .distantFuture
  }

  /// Consensus either confirms or rejects every read, so the query needs no timeout.
  mutating func wasQueried() { nextQuery = .distantFuture }

  mutating func queryFailed(retryAt: Instant) { if index == nil { nextQuery = retryAt } }

  mutating func learn(readIndex: LogIndex) {
    if index == nil { (index, nextQuery) = (readIndex, .distantFuture) }
  }

  /// The state is about to be replaced by a snapshot, which may be older if the state is corrupt.
  mutating func raise(to applied: LogIndex) { index = index.map { max($0, applied) } }
}

extension ReplicaState {
  /// Whether the state may be older than one that this node has served.
  var isReplayingLog: Bool { readFloor.index.map { store.appliedIndex < $0 } ?? true }

  var readFloorDeadline: Instant {
    readFloor.index == nil && core.leader != nil ? readFloor.nextQuery : .distantFuture
  }

  mutating func queryReadFloorIfDue() {
    guard now >= readFloorDeadline else { return }
    readFloor.wasQueried()
    queue.reads.append(ReadFloor.requestID)
  }
}
