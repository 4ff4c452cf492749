internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import Exemptions
internal import Faults
internal import Histories
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes
internal import Replica

// Generates lease, lock and idempotent write operations, and checks their results against the
// reference store.
extension SimulatedCluster {
  func nextCoordinationOperation(_ index: Int) -> SimulatedClient.OperationKind {
    if let next = clients[index].coordination.next.take() { return .lock(next) }
    // Abandon any interrupted lock acquisition. The client's entry in the lock's wait queue is
    // deleted when its lease expires.
    clients[index].coordination.request = nil
    switch clientRandom.below(16) {
    case 0...2: return nextLeaseOperation(index)
    case 3...5: return nextIdempotentWrite(index)
    case 6: return nextDuplicateWrite(index)
    case 7: return nextOutcomeQuery(index)
    case 8:
      let value = newValue()
      return .coordinate(
        Command(.putFor(put(value, lease: newLeaseID()), timeToLive: timeToLive())), value: value)
    case _: return nextLockOperation(index)
    }
  }

  private func newLeaseID() -> LeaseID { LeaseID(1 << 52 | clientRandom.next() >> 12) }

  func timeToLive() -> UInt64 { [1000, 1500, 3000].pick(&clientRandom) }

  private func put(_ value: UInt64, lease: LeaseID? = nil) -> Put {
    let key = Array("y\(clientRandom.below(6))".utf8)[...]
    return Put(key: key, value: SafetyOracle.value(value)[...], lease: lease)
  }

  private func nextLeaseOperation(_ index: Int) -> SimulatedClient.OperationKind {
    guard let lease = clients[index].coordination.lease else {
      return .coordinate(
        Command(.lease(.grant(id: nil, timeToLive: timeToLive()))), value: nil)
    }
    switch clientRandom.below(8) {
    case 0: return .coordinate(Command(.lease(.revoke(lease))), value: nil)
    case 1...3:
      let value = newValue()
      return .coordinate(Command(.put(put(value, lease: lease))), value: value)
    case _: return .coordinate(Command(.lease(.renew([lease]))), value: nil)
    }
  }

  // MARK: Idempotent writes

  private func nextIdempotentWrite(_ index: Int) -> SimulatedClient.OperationKind {
    let name = Array("c\(index)-\(newValue())".utf8)[...]
    let count = Increment(key: Array("n\(clientRandom.below(3))".utf8)[...], amount: 1)
    let command = Command(.add(count), key: IdempotencyKey(name: name, of: .add(count)))
    clients[index].coordination.idempotentWrites.append(command)
    return .coordinate(command, value: nil)
  }

  // Resends an earlier write, like a delayed duplicate or a restarted client.
  private func nextDuplicateWrite(_ index: Int) -> SimulatedClient.OperationKind {
    let writes = clients[index].coordination.idempotentWrites
    return writes.isEmpty
      ? nextIdempotentWrite(index) : .coordinate(writes.pick(&clientRandom), value: nil)
  }

  private func nextOutcomeQuery(_ index: Int) -> SimulatedClient.OperationKind {
    // Half of the time, query the outcome of an idempotent write that has not been sent yet. The
    // client may still send that write afterwards.
    if clients[index].coordination.idempotentWrites.isEmpty || clientRandom.chance(1, in: 2) {
      _ = nextIdempotentWrite(index)
    }
    let writes = clients[index].coordination.idempotentWrites
    let name = writes.last?.key?.name ?? []
    return .coordinate(Command(.settle(name, sentAgo: 1)), value: nil)
  }

  // MARK: Locks

  private func nextLockOperation(_ index: Int) -> SimulatedClient.OperationKind {
    guard let grant = clients[index].coordination.grant else { return beginLock(index) }
    let lock = LockGuard(name: grant.name, token: grant.token)
    switch clientRandom.below(8) {
    case 0:
      clients[index].coordination.grant = nil
      return .coordinate(Command(.release(lock)), value: nil)
    case 1, 2: return .coordinate(Command(.lease(.renew([grant.lease]))), value: nil)
    case 3:
      // Test fencing by writing with the token of the last client in the lock queue, which may not
      // hold the lock yet.
      let store = oracle.responseChecker.store
      let waiters = store.read(RangeQuery(range: lock.places), newest: Revision(store.revision))
      let token = waiters.items.map(\.createRevision).max() ?? grant.token
      let value = newValue()
      return .coordinate(
        Command(.put(put(value)), lock: LockGuard(name: grant.name, token: token)), value: value)
    case _:
      // The client assumes that it holds the lock until a write is rejected.
      let value = newValue()
      return .coordinate(Command(.put(put(value)), lock: lock), value: value)
    }
  }

  private func beginLock(_ index: Int) -> SimulatedClient.OperationKind {
    let name = Array("lock\(clientRandom.below(2))".utf8)[...]
    let lease = LockAcquisition.Lease.new(
      newLeaseID(), timeToLive: timeToLive(), idempotencyKey: nil)
    var request = LockAcquisition(LockQueue(name, scope: .direct), lease: lease)
    request.readLimit = nil
    guard case .submit(let first) = request.start() else { return nextLeaseOperation(index) }
    clients[index].coordination.request = request
    return .lock(first)
  }

  func handleLockReply(
    _ index: Int, _ operation: SimulatedClient.PendingOperation, _ sentRequest: ClientRequest,
    _ reply: ClientReply
  ) throws(SimulationViolation) {
    if case .written(let result) = reply.body, case .write(let bytes) = sentRequest {
      try oracle.recordResponse(reply.header)
      try oracle.responseChecker.check(bytes, by: operation.call.caller, result, reply.header)
      if let command = try? Command(decoding: bytes) {
        try recordLeaseRenewal(command, result, since: operation.startTime)
      }
    }
    if case .range = reply.body, case .awaitChange(let query, let after) = sentRequest {
      try checkAwaited(query, after, reply.header)
    }
    var step: LockAcquisition.NextAction?
    step = clients[index].coordination.request?.handle(reply.body)
    switch step {
    case .submit(let request): clients[index].coordination.next = request
    case .wait(let entry, let revision):
      clients[index].coordination.next = predecessor(of: entry, in: reply.body).map {
        .awaitChange(RangeQuery(range: .key($0.key), content: .keysOnly), after: revision)
      }
    case .locate: throw SimulationViolation("locks: client \(index) reads only part of a queue")
    case .granted(let grant):
      if let first = oracle.responseChecker.store.otherHolder(
        of: LockGuard(name: grant.name, token: grant.token))
      {
        throw SimulationViolation("locks: client \(index) gets \(grant), which \(first) has")
      }
      clients[index].coordination.grant = grant
      reach(.lockGranted)
    case .failed, nil: break
    }
    if case .failed(let error) = reply.body {
      return try completeOperation(
        index, error.outcome == .unknown ? .unknown : .failed, nil, inLog: true)
    }
    try completeOperation(index, .ok, nil)
  }

  /// These clients wait for the preceding key, as etcd's do, which exercises long polls.
  private func predecessor(of entry: KeyValue, in response: ClientReply.Body) -> KeyValue? {
    var page = try? response.page()
    if case .transaction(let result)? = try? response.result().outcome,
      case .range(let last)? = result.steps.last
    {
      page = last
    }
    return page?.items.filter { $0.createRevision < entry.createRevision }
      .max { $0.createRevision < $1.createRevision }
  }

  private func checkAwaited(
    _ query: RangeQuery, _ after: Revision, _ stamp: ReplyHeader
  ) throws(SimulationViolation) {
    let watch = WatchQuery(range: query.range)
    let store = oracle.responseChecker.store
    let revisions = after.number + 1..<max(after.number + 1, stamp.revision.number) + 1
    let change = store.firstChange(in: revisions) { !store.events(of: $0, for: watch).isEmpty }
    // A long poll reports a revision that a disaster may have lost as a change.
    guard change != nil || after.number / 1_000_000 < store.compacted / 1_000_000 else {
      throw SimulationViolation(
        "watch: \(stamp.node) wakes a client for a key that has not changed")
    }
  }

  // MARK: Responses

  func handleCoordinationResult(
    _ index: Int, _ operation: SimulatedClient.PendingOperation, _ command: Command,
    _ result: CommandResult
  ) throws(SimulationViolation) {
    try recordLeaseRenewal(command, result, since: operation.startTime)
    switch (command.operation, result.outcome) {
    case (.lease(.grant), .lease(let view)): clients[index].coordination.lease = view.id
    case (.lease(.revoke), _): clients[index].coordination.lease = nil
    case (.lease(.renew(let ids)), .renewed(let times)) where times.first == 0:
      if ids.first == clients[index].coordination.lease { clients[index].coordination.lease = nil }
    case (_, .refused(.lockLost)): clients[index].coordination.grant = nil
    case (_, .refused(.leaseNotFound)): clients[index].coordination.lease = nil
    case _: break
    }
  }

  func recordLeaseRenewal(
    _ command: Command, _ result: CommandResult, since sent: Instant
  ) throws(SimulationViolation) {
    func note(_ lease: LeaseID, _ timeToLive: UInt64) throws(SimulationViolation) {
      if oracle.responseChecker.store.leases[lease.number] != nil, leases.clearExpiry(lease.number)
      {
        exempt(.leaseGrantedAgain)
      }
      try leases.recordRenewal(lease.number, timeToLive, since: sent)
    }
    switch (command.operation, result.outcome) {
    case (.lease(.grant), .lease(let view)): try note(view.id, view.timeToLive)
    case (.lease(.renew(let ids)), .renewed(let times)):
      for (lease, time) in zip(ids, times) where time > 0 { try note(lease, time) }
    case _: break
    }
  }

  /// Checks that once renewals stop, every lease expires at most one second late.
  func checkLeasesExpire() throws(SimulationViolation) {
    guard !oracle.responseChecker.store.leases.isEmpty else { return }
    guard let leader, let term = leader.process?.view.term else {
      return exempt(.noLeaderAtStartOfCheck)
    }
    let startTime = now
    // Allow for slow clocks and commit latency.
    let margin =
      parameters.minDelay * 4 + parameters.delayMean * 20 + parameters.syncMean * 10 + .seconds(1)
    func deadline(_ lease: ReferenceStore.Lease) -> Instant {
      let time = TimeSpan.milliseconds(
        lease.timeToLive + lease.timeToLive * parameters.maxDrift / 900_000)
      return max(lease.renewed, startTime) + time + margin
    }
    while let next = oracle.responseChecker.store.leases.values.map(deadline).min() {
      try run(until: next)
      // The leader must have proposed the lease's expiry by now. Wait until it has applied its
      // current log, which can take a while on slow disks.
      let (due, lastIndex) = (now, leader.process?.replica.state.core.log.last.index ?? .zero)
      try run(until: now + .seconds(10)) {
        leader.process?.replica.state.store.appliedIndex ?? lastIndex >= lastIndex
      }
      guard self.leader === leader, leader.process?.view.term == term else {
        return exempt(.leaderChangedDuringCheck)
      }
      // A dictionary's order differs between processes, and a replay must report the same lease.
      let overdue = oracle.responseChecker.store.leases.filter { deadline($0.value) <= due }
      if let late = overdue.min(by: { $0.key < $1.key }) {
        throw SimulationViolation("leases: \(late.key) of \(late.value.timeToLive) ms does not end")
      }
    }
    reach(.lastLeasesExpired)
  }

  /// Checks that each lease expired by the newly committed entries lasted for its full TTL.
  func checkExpired() throws(SimulationViolation) {
    for lease in oracle.responseChecker.takeExpired() {
      reach(.leaseExpired)
      try leases.recordExpiry(lease, at: now)
    }
  }
}
