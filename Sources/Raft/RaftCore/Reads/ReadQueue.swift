internal import Determinism
internal import RaftTypes

/// The leader's queue of linearizable reads (§6.4). A read waits for the term's first commit, and
/// then for a quorum to acknowledge a heartbeat sent after the read arrived.
struct ReadQueue: Hashable, Sendable {
  /// The source of a read: a local client or a follower.
  enum ReadRequester: Hashable, Sendable {
    case local(RequestID)
    case peer(NodeID, requestID: UInt64)
  }

  /// Reads confirmed by the same heartbeat round.
  struct Batch: Hashable, Sendable {
    let round: UInt64
    let index: LogIndex
    let reads: [ReadRequester]
  }

  /// Reads not yet assigned to a heartbeat round.
  private(set) var waiting: [ReadRequester] = []
  /// Reads waiting for their heartbeat round to be acknowledged, oldest round first.
  private(set) var batches: [Batch] = []
  /// The total number of reads in `waiting` and `batches`.
  private(set) var count = 0

  /// Queues a read. Returns false if the queue already holds `limit` reads.
  mutating func add(_ origin: ReadRequester, limit: Int) -> Bool {
    guard count < limit else { return false }
    waiting.append(origin)
    count += 1
    return true
  }

  /// Queues reads from this node's own clients until the queue holds `limit` reads. Returns the
  /// number of reads added.
  mutating func add(_ requestIDs: [RequestID], limit: Int) -> Int {
    let taken = requestIDs.prefix(max(0, limit - count))
    waiting.append(contentsOf: taken.lazy.map { .local($0) })
    count += taken.count
    return taken.count
  }

  /// Assigns all waiting reads to `round`, with `index` as their read index.
  mutating func assign(to round: UInt64, index: LogIndex) {
    guard !waiting.isEmpty else { return }
    batches.append(Batch(round: round, index: index, reads: waiting))
    waiting = []
  }

  /// Removes and returns the batches of all rounds up to `round`.
  mutating func removeConfirmed(_ round: UInt64) -> [Batch] {
    let ready = batches.prefix { $0.round <= round }
    guard !ready.isEmpty else { return [] }
    batches.removeFirst(ready.count)
    count -= ready.reduce(0) { $0 + $1.reads.count }
    return Array(ready)
  }

  /// All pending reads, oldest first.
  var all: [ReadRequester] { batches.flatMap(\.reads) + waiting }
}
