internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import Faults
internal import Histories
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes
internal import Replica

// Clients that coordinate: they keep leases alive or forget to, queue for locks and write under
// them, and give writes a name so that each is done once. The reference store knows the answers.
extension World {
  func nextCoordinating(_ index: Int) -> SimulatedClient.Task {
    if let next = clients[index].holdings.next.take() { return .lock(next) }
    // The last step got lost: its place in the queue ends with its lease.
    clients[index].holdings.request = nil
    switch clientDice.below(16) {
    case 0...2: return nextOfLeases(index)
    case 3...5: return nextNamed(index)
    case 6: return repeated(index)
    case 7: return settling(index)
    case 8:
      let value = newValue()
      return .coordinate(
        Command(.putFor(put(value, lease: newLeaseID()), timeToLive: timeToLive())), value: value)
    case _: return nextOfLock(index)
    }
  }

  private func newLeaseID() -> LeaseID { LeaseID(1 << 52 | clientDice.next() >> 12) }

  func timeToLive() -> UInt64 { [1000, 1500, 3000].pick(&clientDice) }

  private func put(_ value: UInt64, lease: LeaseID? = nil) -> Put {
    let key = Array("y\(clientDice.below(6))".utf8)[...]
    return Put(key: key, value: Oracle.value(value)[...], lease: lease)
  }

  private func nextOfLeases(_ index: Int) -> SimulatedClient.Task {
    guard let lease = clients[index].holdings.lease else {
      return .coordinate(
        Command(.lease(.grant(id: nil, timeToLive: timeToLive()))), value: nil)
    }
    switch clientDice.below(8) {
    case 0: return .coordinate(Command(.lease(.revoke(lease))), value: nil)
    case 1...3:
      let value = newValue()
      return .coordinate(Command(.put(put(value, lease: lease))), value: value)
    case _: return .coordinate(Command(.lease(.renew([lease]))), value: nil)
    }
  }

  // MARK: Names

  private func nextNamed(_ index: Int) -> SimulatedClient.Task {
    let name = Array("c\(index)-\(newValue())".utf8)[...]
    let count = Addition(key: Array("n\(clientDice.below(3))".utf8)[...], amount: 1)
    let command = Command(.add(count), key: OperationKey(name: name, of: .add(count)))
    clients[index].holdings.named.append(command)
    return .coordinate(command, value: nil)
  }

  // A copy that comes late, or from a client that forgot what it knew.
  private func repeated(_ index: Int) -> SimulatedClient.Task {
    let named = clients[index].holdings.named
    return named.isEmpty ? nextNamed(index) : .coordinate(named.pick(&clientDice), value: nil)
  }

  private func settling(_ index: Int) -> SimulatedClient.Task {
    // Half of these writes were never sent, and will be after they were settled.
    if clients[index].holdings.named.isEmpty || clientDice.chance(1, in: 2) {
      _ = nextNamed(index)
    }
    let named = clients[index].holdings.named
    let name = named.last?.key?.name ?? []
    return .coordinate(Command(.settle(name, sentAgo: 1)), value: nil)
  }

  // MARK: Locks

  private func nextOfLock(_ index: Int) -> SimulatedClient.Task {
    guard let grant = clients[index].holdings.grant else { return beginLock(index) }
    let lock = LockGuard(name: grant.name, token: grant.token)
    switch clientDice.below(8) {
    case 0:
      clients[index].holdings.grant = nil
      return .coordinate(Command(.release(lock)), value: nil)
    case 1, 2: return .coordinate(Command(.lease(.renew([grant.lease]))), value: nil)
    case 3:
      // The token of whoever came last, who may still be waiting.
      let store = oracle.book.store
      let places = store.read(RangeQuery(range: lock.places), newest: Revision(store.revision))
      let token = places.items.map(\.createRevision).max() ?? grant.token
      let value = newValue()
      return .coordinate(
        Command(.put(put(value)), lock: LockGuard(name: grant.name, token: token)), value: value)
    case _:
      // It believes that it has the lock until it hears otherwise.
      let value = newValue()
      return .coordinate(Command(.put(put(value)), lock: lock), value: value)
    }
  }

  private func beginLock(_ index: Int) -> SimulatedClient.Task {
    let name = Array("lock\(clientDice.below(2))".utf8)[...]
    let lease = LockAcquisition.Lease.new(
      newLeaseID(), timeToLive: timeToLive(), idempotencyKey: nil)
    var request = LockAcquisition(LockQueue(name, scope: .direct), lease: lease)
    guard case .submit(let first) = request.start() else { return nextOfLeases(index) }
    clients[index].holdings.request = request
    return .lock(first)
  }

  func heardOfLock(
    _ index: Int, _ operation: SimulatedClient.Operation, _ asked: ClientRequest,
    _ reply: ClientReply
  ) throws(Violation) {
    if case .written(let result) = reply.body, case .write(let bytes) = asked {
      try oracle.answered(reply.stamp)
      try oracle.book.check(bytes, by: operation.call.caller, result, reply.stamp)
      if let command = try? Command(decoding: bytes) {
        try notePromise(command, result, since: operation.begun)
      }
    }
    if case .range = reply.body, case .awaitChange(let query, let after) = asked {
      try checkAwaited(query, after, reply.stamp)
    }
    var step: LockAcquisition.Step?
    step = clients[index].holdings.request?.handle(reply.body)
    switch step {
    case .submit(let request), .wait(let request): clients[index].holdings.next = request
    case .granted(let grant):
      if let first = oracle.book.store.rival(of: LockGuard(name: grant.name, token: grant.token)) {
        throw Violation("locks: client \(index) gets \(grant), which \(first) has")
      }
      clients[index].holdings.grant = grant
      tally.locks += 1
    case .failed, nil: break
    }
    if case .failed(let error) = reply.body {
      return try end(index, error.outcome == .unknown ? .unknown : .failed, nil, inLog: true)
    }
    try end(index, .ok, nil)
  }

  private func checkAwaited(
    _ query: RangeQuery, _ after: Revision, _ stamp: ReplyStamp
  ) throws(Violation) {
    let watch = WatchQuery(range: query.range)
    let isTrue = (after.number + 1...max(after.number + 1, stamp.revision.number)).contains {
      !oracle.book.store.events(of: $0, for: watch).isEmpty
    }
    guard isTrue else {
      throw Violation("watch: \(stamp.node) wakes a client for a key that has not changed")
    }
  }

  // MARK: Answers

  func coordinated(
    _ index: Int, _ operation: SimulatedClient.Operation, _ command: Command,
    _ result: CommandResult
  ) throws(Violation) {
    try notePromise(command, result, since: operation.begun)
    switch (command.operation, result.outcome) {
    case (.lease(.grant), .lease(let view)): clients[index].holdings.lease = view.id
    case (.lease(.revoke), _): clients[index].holdings.lease = nil
    case (.lease(.renew(let some)), .renewed(let times)) where times.first == 0:
      if some.first == clients[index].holdings.lease { clients[index].holdings.lease = nil }
    case (_, .refused(.lockLost)): clients[index].holdings.grant = nil
    case (_, .refused(.leaseNotFound)): clients[index].holdings.lease = nil
    case _: break
    }
  }

  func notePromise(
    _ command: Command, _ result: CommandResult, since sent: Instant
  ) throws(Violation) {
    func note(_ lease: LeaseID, _ timeToLive: UInt64) throws(Violation) {
      if oracle.book.store.leases[lease.number] != nil { leases.exists(lease.number) }
      try leases.promised(lease.number, timeToLive, since: sent)
    }
    switch (command.operation, result.outcome) {
    case (.lease(.grant), .lease(let view)): try note(view.id, view.timeToLive)
    case (.lease(.renew(let some)), .renewed(let times)):
      for (lease, time) in zip(some, times) where time > 0 { try note(lease, time) }
    case _: break
    }
  }

  /// Nobody renews any more: every lease ends by itself, at most a second late.
  func outliveLeases() throws(Violation) {
    guard let leader, let term = leader.process?.view.term else { return }
    let begun = now
    // Clocks may be slow, and a commit takes its time.
    let journey =
      swarm.delayLeast * 4 + swarm.delayMean * 20 + swarm.syncMean * 10 + .seconds(1)
    func deadline(_ lease: ReferenceStore.Lease) -> Instant {
      let time = TimeSpan.milliseconds(
        lease.timeToLive + lease.timeToLive * swarm.driftMost / 900_000)
      return max(lease.renewed, begun) + time + journey
    }
    while let next = oracle.book.store.leases.values.map(deadline).min() {
      try run(until: next)
      // By now the leader has said it; on slow disks other entries may still stand before that.
      let (due, said) = (now, leader.process?.replica.state.core.log.last.index ?? .zero)
      try run(until: now + .seconds(10)) {
        leader.process?.replica.state.store.appliedIndex ?? said >= said
      }
      guard self.leader === leader, leader.process?.view.term == term else { return }
      if let late = oracle.book.store.leases.first(where: { deadline($0.value) <= due }) {
        throw Violation("leases: \(late.key) of \(late.value.timeToLive) ms does not end")
      }
    }
  }

  /// Leases that the newest entries ended.
  func checkExpired() throws(Violation) {
    for lease in oracle.book.takeExpired() {
      tally.leasesEnded += 1
      try leases.ended(lease, at: now)
    }
  }
}
