internal import ClientProtocol
internal import Determinism
internal import RaftCore
internal import RaftTypes

/// The calls in progress, by request ID, and their deadlines.
struct InFlightCallTable: Sendable {
  private var calls = GenerationalSlotMap<InFlightCall>()
  /// Request IDs bucketed by deadline. Finished calls stay until their bucket expires.
  private var buckets = SortedMap<UInt64, [RequestID]>()
  /// The calls that have entered the `snapshotting` stage. Some may have left it since.
  private var snapshotting: [RequestID] = []
  private static let bucketWidth: UInt64 = 16_000_000

  var count: Int { calls.count }
  var all: [(tag: RequestID, value: InFlightCall)] { calls.all }

  mutating func add(_ call: InFlightCall) -> RequestID {
    let requestID = calls.add(call)
    let bucket = call.deadline.nanoseconds / Self.bucketWidth
    if buckets.update(bucket, { $0.append(requestID) }) == nil { buckets[bucket] = [requestID] }
    return requestID
  }

  /// Nil if the call has ended.
  subscript(ticket: RequestID) -> InFlightCall? { calls[ticket] }
  func stage(of requestID: RequestID) -> InFlightCall.ProcessingStage? {
    calls.read(requestID) { $0.stage }
  }
  func minIndex(of requestID: RequestID) -> LogIndex? { calls.read(requestID) { $0.call.minIndex } }

  mutating func move(_ requestID: RequestID, to stage: InFlightCall.ProcessingStage) {
    calls.update(requestID) { $0?.stage = stage }
    if case .snapshotting = stage { snapshotting.append(requestID) }
  }

  /// The calls that wait for a snapshot, found without visiting the others.
  mutating func awaitingSnapshot() -> [RequestID] {
    snapshotting = snapshotting.filter { calls[$0]?.awaitedSnapshot != nil }
    return snapshotting
  }

  mutating func markForwarded(_ requestID: RequestID, to leader: NodeID, attempt: UInt64) {
    calls.update(requestID) {
      $0?.stage = .forwarded(leader)
      $0?.attempt = attempt
    }
  }

  mutating func markResent(_ requestID: RequestID) {
    calls.update(requestID) { $0?.isResent = true }
  }

  mutating func remove(_ requestID: RequestID) -> InFlightCall? { calls.remove(requestID) }

  /// Puts back the call that `remove` has just returned.
  mutating func restore(_ call: InFlightCall, as requestID: RequestID) {
    calls.restore(call, as: requestID)
  }

  /// The end of the earliest deadline bucket.
  var nextDeadline: Instant {
    guard let bucket = buckets.keys.first else { return .distantFuture }
    return Instant(nanoseconds: (bucket + 1) * Self.bucketWidth)
  }

  /// Returns the timed-out calls, in arrival order within each bucket.
  mutating func expired(at now: Instant) -> [RequestID] {
    guard now >= nextDeadline else { return [] }
    let current = now.nanoseconds / Self.bucketWidth
    var due: [RequestID] = []
    while let first = buckets.keys.first, first < current {
      due += buckets.remove(first) ?? []
    }
    return due.filter { self[$0] != nil }
  }
}
