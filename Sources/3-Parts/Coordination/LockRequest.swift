package import BinaryCodec
package import ClientProtocol
internal import RaftTypes

/// One client's way to a lock: what to ask of the cluster next, given what it answered.
///
/// A lock is a prefix, as in etcd: whoever wants it puts a key of its own there, attached to a
/// lease of its own, and the oldest key has the lock. So the order is that of asking, the end of
/// one holder wakes one other, and clients of etcd take part.
package struct LockRequest: Sendable {
  /// What to do next.
  package enum Step: Hashable, Sendable {
    /// Ask, and come back with the answer.
    case ask(ClientRequest)
    /// Wait until one of these keys has changed; keep the lease alive meanwhile.
    case wait(ClientRequest)
    case granted(Grant)
    case failed(ClientError)
  }

  /// The lock, and what proves that one has it.
  package struct Grant: Hashable, Sendable {
    package let name: Bytes
    /// Larger than that of every holder before.
    package let token: Revision
    package let lease: LeaseID
    package let timeToLive: UInt64
  }

  private enum Stage {
    case granting
    case queueing
    case looking
    /// It has the lock; its time is to begin now.
    case taking
  }

  private let name: Bytes
  private let value: Bytes
  private let timeToLive: UInt64
  /// How many may have it at a time.
  private let slots: Int
  /// Under which the client may send it again, and finds its place again.
  private let key: Bytes?
  private var stage = Stage.granting
  private var place: KeyValue?
  /// Nil until it was granted; whoever gives up revokes it.
  package private(set) var lease: LeaseID?

  /// - Parameters:
  ///   - value: what others read of whoever holds it.
  ///   - timeToLive: how long it is kept without a renewal, in milliseconds.
  ///   - key: a request that is sent again under the same one takes the place of the first.
  package init(
    name: Bytes, value: Bytes = [], timeToLive: UInt64, slots: Int = 1, key: Bytes? = nil
  ) {
    self.name = name
    self.value = value
    self.timeToLive = timeToLive
    self.slots = slots
    self.key = key
  }

  /// The first step.
  package func begin() -> Step {
    let grant = Command.Operation.lease(.grant(id: nil, timeToLive: timeToLive))
    // Its fingerprint tells all that was asked for, not the lease alone.
    let place = Put(key: name + Array("/".utf8), value: text)
    let key = key.map { OperationKey(name: $0, of: .putFor(place, timeToLive: timeToLive)) }
    return .ask(.write(Command(grant, key: key).encoded()[...]))
  }

  /// What stands at its place.
  private var text: Bytes { slots == 1 ? value : Array("slots=\(slots)".utf8)[...] }

  /// Keeps the place in the queue; nil before there is one.
  package var renewal: ClientRequest? { lease.map { .lease(.renew([$0])) } }
  /// A key before it that nobody put there who wants the lock: no lease will ever end it.
  private var obstacle: Bytes?

  /// Why it could not be had in time.
  package var refusal: ClientError {
    let reason =
      obstacle.map {
        "the key '\(String(decoding: $0, as: UTF8.self))' is in the way, and no lease ends it: "
          + "delete it, and keep keys of your own elsewhere"
      } ?? "somebody else holds it; wait longer, or try again later"
    return ClientError(.locked, reason, outcome: .notApplied, retryable: true)
  }

  /// Gives up the place in the queue. A request with a name may have come again, at another node,
  /// and have the lock by now: its place goes only if nobody has put it a second time.
  package var surrender: ClientRequest? {
    guard let lease else { return nil }
    guard key != nil else { return .lease(.revoke(lease)) }
    let own = KeyRange.key(placeKey(of: lease))
    return .command(
      .transaction(
        Transaction(
          compare: [Comparison(range: own, relation: .equal, target: .version(1))],
          success: [.delete(Delete(range: own))], failure: [])))
  }

  /// The next step, given what the cluster answered to the last one.
  package mutating func hear(_ reply: ClientReply.Body) -> Step {
    switch reply {
    case .failed(let error): return .failed(error)
    case .written(let result): return hear(result)
    // The one before has gone, or has changed: look again.
    case .range, .progress: return look()
    case .transferred, .snapshotTaken, .status, .membership, .levelRaised, .watching, .changes,
      .found, .services:
      return .failed(.strangeAnswer)
    }
  }

  private mutating func hear(_ result: CommandResult) -> Step {
    switch (stage, result.outcome) {
    case (.queueing, .refused(.leaseNotFound)): return .failed(.leaseEnded)
    case (_, .refused(let refusal)): return .failed(ClientError(refusal))
    case (.granting, .lease(let view)):
      lease = view.id
      stage = .queueing
      return .ask(queue(as: view.id))
    case (.queueing, .transaction(let done)), (.looking, .transaction(let done)):
      guard case .range(let range)? = done.steps.last else { return .failed(.strangeAnswer) }
      guard !range.more else { return .failed(.queueTooLong) }
      return judge(range.items, at: result.revision)
    case (.taking, .renewed(let times)):
      guard let lease, let place, let time = times.first, time > 0 else {
        return .failed(.leaseEnded)
      }
      return .granted(
        Grant(name: name, token: place.createRevision, lease: lease, timeToLive: time))
    case (.granting, _), (.queueing, _), (.looking, _), (.taking, _): return .failed(.strangeAnswer)
    }
  }

  private var places: KeyRange { .prefix(name + Array("/".utf8)) }

  private func placeKey(of lease: LeaseID) -> Bytes {
    name + Array("/\(String(lease.number, radix: 16))".utf8)
  }

  private func queue(as lease: LeaseID) -> ClientRequest {
    let key = placeKey(of: lease)
    return .command(
      .transaction(
        Transaction(
          compare: [],
          success: [
            .put(Put(key: key, value: text, lease: lease)), .range(RangeQuery(range: places)),
          ], failure: [])))
  }

  /// In the log, as a write is: what it shows is what counts.
  private mutating func look() -> Step {
    stage = .looking
    return .ask(
      .command(
        .transaction(
          Transaction(compare: [], success: [.range(RangeQuery(range: places))], failure: []))))
  }

  /// Whose turn it is, given everybody who stands there.
  private mutating func judge(_ items: [KeyValue], at revision: Revision) -> Step {
    let line = LockQueue(name, items)
    let queue = line.places
    guard let lease, let own = queue.firstIndex(where: { $0.lease == lease }) else {
      return .failed(.leaseEnded)
    }
    obstacle = queue[..<own].first { $0.lease == nil }?.key
    guard line.slots == slots else {
      if obstacle != nil { return .failed(refusal) }
      return .failed(
        ClientError(
          .locked, "the lock has \(line.slots) slots, not \(slots)", outcome: .notApplied,
          retryable: false))
    }
    place = queue[own]
    guard own >= slots else {
      stage = .taking
      return .ask(.lease(.renew([lease])))
    }
    // Its turn cannot come before one of these has gone, and any of them may go first.
    let keys = queue[own - slots..<own].map(\.key).sorted { $0.lexicographicallyPrecedes($1) }
    let range: KeyRange =
      slots == 1 ? .key(keys[0]) : KeyRange(start: keys[0], end: .before(keys[slots - 1] + [0]))
    return .wait(.awaitChange(RangeQuery(range: range), after: revision))
  }
}

extension ClientRequest {
  fileprivate static func command(_ operation: Command.Operation) -> ClientRequest {
    .write(Command(operation).encoded()[...])
  }

  /// A change of leases, as an entry of the log.
  package static func lease(_ operation: LeaseOperation) -> ClientRequest {
    .command(.lease(operation))
  }
}

extension ClientError {
  /// One page does not hold all places, so the holder may be missing from it.
  package static let queueTooLong = ClientError(
    .tooLarge,
    "too many keys or bytes stand under NAME/ to tell whose turn it is: choose a name under which "
      + "you keep no data", outcome: .notApplied, retryable: false)
  fileprivate static let strangeAnswer = ClientError(
    .internalError, "the cluster answered something else than was asked", outcome: .unknown,
    retryable: false)
  fileprivate static let leaseEnded = ClientError(
    .leaseNotFound,
    "the place in the queue was lost: its lease has ended; ask again, under a new Idempotency-Key",
    outcome: .notApplied, retryable: true)
}
