internal import Determinism
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes

/// The log index that a node must apply before it serves reads from its local store, so that it
/// never returns older data than it returned before.
///
/// A node restarts from its snapshot. Replaying its own log is not enough after a crash, because a
/// follower can apply and serve entries before they reach its disk. The node therefore obtains a
/// read index from the leader (Raft dissertation §6.4), which covers every entry committed before
/// the request.
struct MonotonicReadBarrier: Sendable {
  /// The request ID of the internal read that obtains a read index after startup. Client request
  /// IDs start at 2^32.
  static let requestID: RequestID = 3

  /// The minimum applied index for serving local reads. After an unclean shutdown, nil until a
  /// leader has supplied a read index.
  private(set) var index: LogIndex?
  /// When to request a read index, provided that there is a leader.
  private(set) var nextQuery: Instant

  init(_ index: LogIndex?, at now: Instant) {
    self.index = index
    nextQuery = index == nil ? now : .distantFuture
  }

  /// Records that a read index was requested. No timeout is needed, because the Raft core confirms
  /// or rejects every read.
  mutating func wasQueried() { nextQuery = .distantFuture }

  mutating func queryFailed(retryAt: Instant) { if index == nil { nextQuery = retryAt } }

  mutating func learn(readIndex: LogIndex) {
    if index == nil { (index, nextQuery) = (readIndex, .distantFuture) }
  }

  /// Raises the minimum index for local reads to `applied` before a snapshot is installed. A
  /// snapshot that replaces a corrupt state may be older than what clients have already seen.
  mutating func raise(to applied: LogIndex) { index = index.map { max($0, applied) } }
}

extension ReplicaState {
  /// Whether the node is still catching up on the log. Until it has, its store may be older than
  /// data that it has already returned to clients, for example before a restart.
  var isReplayingLog: Bool { readFloor.index.map { store.appliedIndex < $0 } ?? true }

  var readFloorDeadline: Instant {
    readFloor.index == nil && core.leader != nil ? readFloor.nextQuery : .distantFuture
  }

  mutating func queryReadFloorIfDue() {
    guard now >= readFloorDeadline else { return }
    readFloor.wasQueried()
    queue.reads.append(MonotonicReadBarrier.requestID)
  }
}
