package import BinaryCodec
package import ClientProtocol

/// The state machine that acquires a lock or wins an election. Given the response to the previous
/// call, it returns the next call to make.
///
/// A client puts its key into the `LockQueue`, and holds the lock once that key is among the
/// `slots` oldest. Every call is safe to retry, and reads a bounded number of keys.
package struct LockAcquisition: Sendable {
  /// The lease that the client's key is attached to.
  package enum Lease: Hashable, Sendable {
    /// A lease granted for this request. A retry with the same idempotency key reuses the original
    /// lease, and so keeps its position in the lock queue.
    case new(LeaseID, timeToLive: UInt64, idempotencyKey: Bytes?)
    /// An existing lease, which the client renews itself.
    case existing(LeaseID)
  }

  /// The next action in acquiring a lock.
  package enum NextAction: Hashable, Sendable {
    case submit(ClientRequest)
    /// The queue is too long to read directly. Find the client's entry in the shared
    /// `LockQueueMonitor`, once that has seen the entry's last write.
    case locate(KeyValue)
    /// Wait until the client's entry may hold the lock, or is deleted after the given revision.
    /// Keep its lease alive meanwhile.
    case wait(KeyValue, after: Revision)
    case granted(Grant)
    case failed(ClientError)
  }

  /// A held lock.
  package struct Grant: Hashable, Sendable {
    package let name: Bytes
    package let key: Bytes
    /// The fencing token: larger than that of every earlier holder.
    package let token: Revision
    package let lease: LeaseID
    /// The lease's TTL in milliseconds, or 0 if the client supplied its own lease.
    package let timeToLive: UInt64
  }

  private enum Stage {
    case granting, enqueuing, waiting, reading, readingOwnKey, locating, renewing, leaving
  }

  let queue: LockQueue
  /// How many keys of the queue one call reads, or nil for a whole page.
  package var readLimit: UInt32? = Limits.shortQueueKeys
  /// Whether the request follows a drain's redirect, whose URL names the lease. Every retry of the
  /// request then uses that same lease.
  package var isResumed = false
  private let value: Bytes?
  private let slots: Int
  let leaseSource: Lease
  private var stage = Stage.granting
  /// Nil until the lease is known to exist.
  private(set) var lease: LeaseID?
  /// The revision at which this request wrote its key.
  private var writeRevision: Revision?
  private(set) var ownEntry: KeyValue?
  /// The revision of the latest linearizable read of `ownEntry`.
  private var readRevision = Revision(0)
  private var hasPosition = false
  /// Whether writing the client's queue key failed permanently (denied or too large). The lease can
  /// then be revoked, because a retry would fail too.
  private var isRejected = false
  /// A key ahead of the client in the lock queue that has no lease, and so blocks the lock until it
  /// is deleted manually.
  private var blockingKey: Bytes?
  /// Whether the wait has ended, so that the client's key is deleted unless it holds the lock.
  private var isGivingUp = false
  private var hasLeftQueue = false
  /// Whether a call that writes the client's key had an unknown outcome, and so may apply late.
  private var mayHaveEnqueued = false

  /// - Parameter value: The value of the holder's key; ignored for a semaphore. If nil, an existing
  ///   key keeps its value.
  package init(_ queue: LockQueue, value: Bytes? = [], slots: Int = 1, lease: Lease) {
    self.queue = queue
    self.value = slots == 1 ? value : Array("slots=\(slots)".utf8)[...]
    self.slots = slots
    leaseSource = lease
  }

  package mutating func start() -> NextAction {
    switch leaseSource {
    case .existing(let id): return enqueue(with: id)
    case .new(let id, let timeToLive, let name):
      let request = Put(key: queue.name + "/".utf8, value: value ?? [])
      let key = name.map { IdempotencyKey(name: $0, of: .putFor(request, timeToLive: timeToLive)) }
      let grant = Command(.lease(.grant(id: id, timeToLive: timeToLive)), key: key)
      return .submit(.write(grant.encoded()[...]))
    }
  }

  /// Returns the next step, given the response to the previous one. After `wait`, any event counts
  /// as the response.
  package mutating func handle(_ response: ClientReply.Body) -> NextAction {
    do throws(ClientError) {
      return try advance(response)
    } catch {
      guard error.code == .permissionDenied else {
        return .failed(error.code == .leaseNotFound ? .positionLost : error)
      }
      isRejected = stage == .enqueuing
      return .failed(.lockDenied(queue.name))
    }
  }

  /// Returns the step after `locate`. `index` may be older than the read that found the client's
  /// key. That is safe: new keys join at the end, so a holder stays one while its key exists.
  mutating func handle(_ index: LockQueueIndex) -> NextAction {
    guard hasPosition || !index.isTooLong else { return .failed(.queueTooLong) }
    do throws(ClientError) { return try evaluate(index) } catch { return .failed(error) }
  }

  /// Returns the step after the client's wait has ended. `withdrawal` spares the key of a resent
  /// request, so that key is deleted first. Otherwise it would come to hold the lock for a client
  /// that was told that it had failed.
  mutating func giveUp() -> NextAction {
    guard isResent else { return .failed(lockedError) }
    isGivingUp = true
    return readQueue()
  }

  /// Records the failure of a call that is going to be repeated.
  mutating func recordRetry(after error: ClientError) {
    if stage == .enqueuing, error.outcome == .unknown { mayHaveEnqueued = true }
  }

  /// Corrects the outcome of the request's final error if the client's key may stay in the queue.
  func reported(_ error: ClientError) -> ClientError {
    let isUnconfirmed = mayHaveEnqueued && (hasIdempotencyKey || isResumed) && !isRejected
    guard isResent && !hasLeftQueue || isUnconfirmed, error.outcome == .notApplied,
      error.code != .leaseNotFound
    else { return error }
    return ClientError(
      error.code, error.message + "; this request may hold the lock until its TTL ends",
      outcome: .unknown, retryable: error.retryable, leader: error.leader, cause: error.cause)
  }

  /// Keeps `lockedError` from naming a key that was deleted during the wait.
  mutating func updateBlockingKey(from index: LockQueueIndex) {
    guard let ownEntry, let position = index.position(of: ownEntry.key) else { return }
    blockingKey = position.blockingKey
  }

  /// The request that renews the lease. Nil if the lease has not been granted yet, or if the client
  /// supplied its own lease.
  var renewal: ClientRequest? {
    guard let lease, case .new = leaseSource else { return nil }
    return Self.write(.lease(.renew([lease])))
  }

  /// The request that removes the client from the lock queue, or nil if there is nothing to undo.
  /// If a retry shares the lease, it deletes only the key that this request wrote, and only if that
  /// is unchanged, because the retry may hold the lock by now.
  package var withdrawal: ClientRequest? {
    guard let lease, !mayAlreadyHoldLock, !hasLeftQueue else { return nil }
    if case .new = leaseSource, isRejected || !(isRepeatable || isResumed) {
      return Self.write(.lease(.revoke(lease)))
    }
    // Without a known write, the key may be that of an earlier request or a retry with the same
    // lease, which may be holding the lock.
    guard let writeRevision else { return nil }
    // With an idempotency key, also require that the key was written only once: an abandoned
    // attempt may have written it after the retry that now holds the lock.
    let soleWriter: [Comparison.Target] = hasIdempotencyKey ? [.version(1)] : []
    return deletion(of: lease, if: [.modRevision(writeRevision)] + soleWriter)
  }

  /// Like `withdrawal`, but spares the lease, which the client may go on using at another node.
  var withdrawalKeepingLease: ClientRequest? {
    guard let lease, let writeRevision else { return nil }
    return hasIdempotencyKey ? withdrawal : deletion(of: lease, if: [.modRevision(writeRevision)])
  }

  /// Whether the same request, sent again, uses the same key in the queue.
  var isRepeatable: Bool { if case .new(_, _, nil) = leaseSource { false } else { true } }

  private func deletion(of lease: LeaseID, if unchanged: [Comparison.Target]) -> ClientRequest {
    let key = key(of: lease)
    return Self.deletion(
      of: key, if: unchanged.map { Comparison(range: .key(key), relation: .equal, target: $0) })
  }

  private static func deletion(of key: Bytes, if comparisons: [Comparison]) -> ClientRequest {
    write(
      .transaction(
        Transaction(compare: comparisons, success: [.delete(Delete(range: .key(key)))], failure: [])
      ))
  }

  /// Whether the client's key has been observed in the lock queue.
  var isQueued: Bool { ownEntry != nil }

  /// Whether the client's key was in the queue before this request.
  var isReentry: Bool { ownEntry.map { $0.version > 1 } ?? false }

  /// Whether another attempt with the same idempotency key has written the client's key too.
  private var isResent: Bool { hasIdempotencyKey && isReentry }

  private var hasIdempotencyKey: Bool {
    if case .new(_, _, _?) = leaseSource { true } else { false }
  }

  /// Whether it is still unknown if the client holds the lock through an earlier request.
  var mayAlreadyHoldLock: Bool {
    if case .existing = leaseSource { isReentry && !hasPosition } else { false }
  }

  /// The error returned when the client's wait time has elapsed.
  var lockedError: ClientError {
    let reason = blockingKey.map {
      "the key '\(String(decoding: $0, as: UTF8.self))' blocks the lock, and has no lease that "
        + "could expire; delete it, and store data under another prefix"
    }
    return ClientError(
      .locked, reason ?? "another client holds the lock; wait longer, or try again later",
      outcome: .notApplied, retryable: true)
  }

  private mutating func advance(_ response: ClientReply.Body) throws(ClientError) -> NextAction {
    switch stage {
    case .granting:
      // Treat "lease exists" as success: the ID is random, so only an earlier attempt of this grant
      // can have created the lease.
      if case .written(let result) = response, case .refused(.leaseExists(let id)) = result.outcome
      {
        return enqueue(with: id)
      }
      guard case .lease(let lease) = try response.result().outcome else { throw .unexpectedReply }
      return enqueue(with: lease.id)
    case .enqueuing:
      let result = try response.result()
      guard case .transaction(let transaction) = result.outcome,
        case .range(let own)? = transaction.steps.dropLast().last,
        case .range(let page)? = transaction.steps.last
      else { throw .unexpectedReply }
      if case .put? = transaction.steps.first { writeRevision = result.revision }
      readRevision = result.revision
      return try page.more ? locate(own) : evaluate(LockQueueIndex(queue, page))
    case .waiting, .locating:
      if case .failed(let error) = response, !error.isOutage, error.code != .compacted {
        throw error
      }
      return readQueue()
    case .reading:
      let page = try response.page()
      readRevision = page.readRevision
      guard page.more, let lease else { return try evaluate(LockQueueIndex(queue, page)) }
      stage = .readingOwnKey
      return .submit(.read(keyQuery(of: lease), .linearizable))
    case .readingOwnKey:
      let own = try response.page()
      readRevision = own.readRevision
      return try locate(own)
    case .renewing:
      guard case .renewed(let ttls) = try response.result().outcome else { throw .unexpectedReply }
      guard let timeToLive = ttls.first, timeToLive > 0 else { throw .positionLost }
      return try grant(timeToLive: timeToLive)
    case .leaving:
      guard case .transaction(let deletion) = try response.result().outcome else {
        throw .unexpectedReply
      }
      guard deletion.succeeded else { return readQueue() }
      hasLeftQueue = true
      throw lockedError
    }
  }

  private mutating func readQueue() -> NextAction {
    stage = .reading
    return .submit(.read(queueQuery, .linearizable))
  }

  /// Deletes the client's key only while these holders fill every slot, so that no attempt of this
  /// request can have been granted the lock.
  private mutating func leave(_ entry: KeyValue, beside holders: [KeyValue]) -> NextAction {
    stage = .leaving
    let stillHeld = holders.map {
      Comparison(range: .key($0.key), relation: .equal, target: .createRevision($0.createRevision))
    }
    let unchanged = Comparison(
      range: .key(entry.key), relation: .equal, target: .modRevision(entry.modRevision))
    return .submit(Self.deletion(of: entry.key, if: [unchanged] + stillHeld))
  }

  private func key(of lease: LeaseID) -> Bytes {
    queue.name + "/\(String(lease.number, radix: 16))".utf8
  }

  /// Covers the whole prefix even if the queue is long, so that the permission for it is checked.
  private var queueQuery: RangeQuery { RangeQuery(range: queue.query.range, limit: readLimit) }

  private func keyQuery(of lease: LeaseID) -> RangeQuery {
    RangeQuery(range: .key(key(of: lease)), content: .keysOnly)
  }

  private mutating func enqueue(with lease: LeaseID) -> NextAction {
    (self.lease, stage) = (lease, .enqueuing)
    let put = Put(key: key(of: lease), value: value ?? [], lease: lease)
    let reads: [Transaction.Step] = [.range(keyQuery(of: lease)), .range(queueQuery)]
    let steps = [.put(put)] + reads
    let hasValue = Comparison(range: .key(put.key), relation: .greater, target: .value([]))
    let operation = Command.Operation.transaction(
      value == nil
        ? Transaction(compare: [hasValue], success: reads, failure: steps)
        : Transaction(compare: [], success: steps, failure: []))
    do throws(ClientError) { try operation.checkSizes() } catch {
      isRejected = true
      return .failed(error)
    }
    return .submit(Self.write(operation))
  }

  private mutating func locate(_ own: RangeResult) throws(ClientError) -> NextAction {
    guard let entry = own.items.first else { throw .positionLost }
    (ownEntry, stage) = (entry, .locating)
    return .locate(entry)
  }

  private mutating func evaluate(_ index: LockQueueIndex) throws(ClientError) -> NextAction {
    guard let key = lease.map(key), let position = index.position(of: key) else {
      throw .positionLost
    }
    (ownEntry, blockingKey, hasPosition) = (position.entry, position.blockingKey, true)
    guard position.slots == slots else {
      guard blockingKey == nil else { throw lockedError }
      throw ClientError(
        .locked,
        """
        the lock has \(position.slots) slots, not \(slots); all clients of a semaphore must \
        request the same number of slots
        """,
        outcome: .notApplied,
        retryable: false)
    }
    if position.isHolder {
      // The lock is acquired. Renew the lease first, so that the new holder gets a full TTL
      // regardless of how long it waited.
      guard let renewal else { return try grant(timeToLive: 0) }
      stage = .renewing
      return .submit(renewal)
    }
    if isGivingUp { return leave(position.entry, beside: index.holders) }
    stage = .waiting
    return .wait(position.entry, after: readRevision)
  }

  private func grant(timeToLive: UInt64) throws(ClientError) -> NextAction {
    guard let ownEntry, let lease else { throw .positionLost }
    return .granted(
      Grant(
        name: queue.name, key: ownEntry.key, token: ownEntry.createRevision, lease: lease,
        timeToLive: timeToLive))
  }

  private static func write(_ operation: Command.Operation) -> ClientRequest {
    .write(Command(operation).encoded()[...])
  }
}

extension ClientError {
  fileprivate static func lockDenied(_ name: Bytes) -> ClientError {
    ClientError(
      .permissionDenied,
      "acquiring the lock needs read and write permission for all keys of the lease and for "
        + "the prefix '\(String(decoding: name, as: UTF8.self))/'; grant access with `kvctl role "
        + "permit`",
      outcome: .notApplied, retryable: false)
  }

  fileprivate static let positionLost = ClientError(
    .leaseNotFound,
    "the lease expired while waiting for the lock; retry with a new Idempotency-Key",
    outcome: .notApplied, retryable: true)
}
