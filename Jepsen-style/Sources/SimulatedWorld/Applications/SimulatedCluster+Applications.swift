internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import Exemptions
internal import Faults
internal import RaftTypes
internal import Replica

// Simulated applications call the production API services directly, as a protocol handler would.
extension SimulatedCluster {
  func addApplications() {
    for index in 0..<min(parameters.clients - 1, Int(clientRandom.below(4))) {
      let caller = parameters.hasUsers ? Caller.user("u\(index)", password: 0) : nil
      applications.append(SimulatedLockAndSessionClient(index: index, caller: caller))
      schedule(.applicationWakes(index, attempt: 0), in: .milliseconds(clientRandom.below(1000)))
    }
  }

  func wakeApplication(_ index: Int, after attempt: UInt64) {
    guard isSafetyPhase, applications[index].attempt == attempt,
      statistics.operations < reduction.operations ?? .max
    else { return }
    requireGrantsToLast(index)
    applications[index].attempt += 1
    let (attempt, request) = (attempt + 1, nextRequest(index))
    let node = nodes.pick(&clientRandom)
    note("a\(index)", "asks \(node.id): \(request)")
    schedule(
      .applicationRequest(index, attempt: attempt, to: node.nodeIndex, request), in: clientDelay())
    // The shortest of these timeouts lasts only a few round trips, so that the client disconnects
    // in the middle of a multi-step request.
    var maxTimeout: TimeSpan = [.milliseconds(20), .milliseconds(300), .seconds(4)].pick(
      &clientRandom)
    // Usually give election observers a long timeout, so that they stay connected across several
    // leader changes.
    if case .observe = request, clientRandom.chance(3, in: 4) { maxTimeout = .seconds(4) }
    let timeout = clientRandom.span(from: .milliseconds(3), to: maxTimeout)
    schedule(
      .hangUp(node.nodeIndex, connection: applications[index].connection(of: attempt)), in: timeout)
    schedule(.applicationWakes(index, attempt: attempt), in: timeout + .milliseconds(100))
  }

  private func nextRequest(_ index: Int) -> SimulatedLockAndSessionClient.Request {
    if let retry = applications[index].unfinished.take(), clientRandom.chance(1, in: 2) {
      return retry
    }
    if let lock = applications[index].lock.take(), clientRandom.chance(3, in: 4) {
      return .unlock(lock)
    }
    let name = Array("lock\(clientRandom.below(2))".utf8)[...]
    switch clientRandom.below(8) {
    case 0...2:
      let key = clientRandom.chance(1, in: 2) ? Array("a\(index)-\(newValue())".utf8)[...] : nil
      let wait = [.zero, .milliseconds(200), .seconds(3)].pick(&clientRandom) as TimeSpan
      applications[index].unfinished = .lock(name, timeToLive: timeToLive(), wait: wait, key: key)
      return applications[index].unfinished ?? nextRequest(index)
    case 3: return .observe(name, waitsForLeader: clientRandom.chance(1, in: 3))
    case _: return nextSessionRequest(index)
    }
  }

  private func nextSessionRequest(_ index: Int) -> SimulatedLockAndSessionClient.Request {
    let value = SafetyOracle.value(newValue())[...]
    guard let id = applications[index].session?.id else {
      return .createSession(value: value, timeToLive: timeToLive())
    }
    switch clientRandom.below(8) {
    case 0:
      applications[index].session?.mayBeEnded = true
      return .endSession(id)
    case 1...3:
      applications[index].session?.uncertain.append(value)
      return .updateSession(id, value: value)
    case _: return .readSession(id)
    }
  }

  /// Handles an application's request when it arrives at a node.
  func serve(
    _ request: SimulatedLockAndSessionClient.Request, of index: Int, _ attempt: UInt64,
    at node: SimulatedNode
  ) {
    let (caller, connection) = (
      applications[index].caller, applications[index].connection(of: attempt)
    )
    guard let services = node.process?.services,
      let context = services.open(
        connection, as: caller, timeout: clientTimeout, inspected: true)
    else { return }
    let startTime = now
    let finish = { [unowned self, unowned services] (error: ClientError?) in
      services.hangUp(connection)
      note("a\(index)", "is done: \(error?.code.rawValue ?? "ok")")
      if let error, error.code == .internalError { fail("a\(index) gets \(error.message)") }
      schedule(
        .applicationWakes(index, attempt: attempt), in: .milliseconds(clientRandom.below(300)))
    }
    let isWanted = { !context.isEnded }
    context.services.authenticate(
      caller?.name.map { .certificate($0) }, as: .user, action: "request",
      isStillNeeded: isWanted
    ) { [unowned self] result in
      guard case .failure(let error) = result else {
        return run(request, of: index, attempt, since: startTime, in: context, finish)
      }
      // Authentication must never fail here. A single command both creates the simulated users and
      // enables authentication, and the users are never removed.
      if error.code == .unauthenticated { fail("a\(index) is rejected: \(error.message)") }
      finish(error)
    }
  }

  private func run(
    _ request: SimulatedLockAndSessionClient.Request, of index: Int, _ attempt: UInt64,
    since startTime: Instant,
    in context: RequestContext, _ finish: @escaping (ClientError?) -> Void
  ) {
    /// Wraps a result handler, which is skipped if the client has abandoned this attempt.
    func completion<Value>(
      _ handle: @escaping (SimulatedCluster, Result<Value, ClientError>) -> Void
    ) -> Completion<Value> {
      { [unowned self] result in
        if applications[index].attempt == attempt { handle(self, result) }
        if case .failure(let error) = result { finish(error) } else { finish(nil) }
      }
    }
    let sessions = WebSessionService(context, WriteOptions())
    switch request {
    case .lock(let name, let timeToLive, let wait, let key):
      let lease = LockAcquisition.Lease.new(
        context.services.newLeaseID(), timeToLive: timeToLive, idempotencyKey: key)
      var acquisition = LockAcquisition(LockQueue(name, scope: .direct), lease: lease)
      // Simulated queues are short, so half of the clients treat two keys as a long queue.
      if index.isMultiple(of: 2) { acquisition.readLimit = 1 }
      LockWaiter.acquire(
        acquisition, .init(wait: wait, outageTolerance: .seconds(2)), in: context,
        completion { $0.checkLockResult($1, by: index) })
    case .unlock(let lock): context.write(.release(lock), WriteOptions(), completion { _, _ in })
    case .observe(let name, let waitsForLeader):
      let observer = ElectionObserver(
        LockQueue(name, scope: .direct), .init(waitsForLeader: waitsForLeader), in: context)
      // Sometimes pause between reads, to exercise the batching of several changes into one
      // response for slow clients.
      let pause = [.zero, .milliseconds(500), .seconds(1)].pick(&clientRandom) as TimeSpan
      observe(name, with: observer, after: nil, maySkip: waitsForLeader, finish) {
        context.schedule(after: pause, $0)
      }
    case .createSession(let value, let timeToLive):
      // `SafetyOracle` identifies writes by decoding their values as 64-bit numbers. An eight-byte
      // user name decodes to a huge number, so it cannot be mistaken for another client's write.
      sessions.create(
        user: Array("visitor\(index)".utf8)[...], value: value, timeToLive: timeToLive,
        completion { world, result in
          guard case .success(let session) = result else { return }
          world.applications[index].session = SimulatedLockAndSessionClient.ExpectedWebSession(
            id: session.id, timeToLive: timeToLive, value: value, lastUse: startTime)
        })
    case .readSession(let id):
      sessions.read(
        id, completion { $0.checkSessionResult(index, $1.map(\.value), since: startTime) })
    case .updateSession(let id, let value):
      sessions.update(
        id, value: value, ifRevision: nil,
        completion { world, result in
          if case .success = result {
            world.applications[index].session?.value = value
            world.applications[index].session?.uncertain.removeAll { $0 == value }
          }
          world.checkSessionResult(index, result.map { _ in value }, since: startTime)
        })
    case .endSession(let id):
      sessions.end(
        id,
        completion { world, result in
          if case .success = result { world.applications[index].session?.isEnded = true }
        })
    }
  }

  // MARK: Invariant checks

  private func fail(_ message: String) {
    runCheck { () throws(SimulationViolation) in throw SimulationViolation("services: \(message)") }
  }

  private func checkLockResult(_ result: Result<LockAcquisition.Grant, ClientError>, by index: Int)
  {
    applications[index].unfinished = nil
    guard case .success(let grant) = result else { return }
    let lock = LockGuard(name: grant.name, token: grant.token)
    if let holder = oracle.responseChecker.store.otherHolder(of: lock) {
      fail("a\(index) gets \(grant), which \(holder) has")
    }
    applications[index].lock = lock
    applications[index].grants.append(grant)
    reach(.serviceLockGranted)
  }

  /// The cleanup of an earlier attempt must not delete the key of a client that holds the lock.
  private func requireGrantsToLast(_ index: Int) {
    // A delayed copy of a grant can create a lease again after its release.
    let leases = oracle.responseChecker.store.leases
    applications[index].grants.removeAll { leases[$0.lease.number] == nil }
    for grant in applications[index].grants {
      let lock = LockGuard(name: grant.name, token: grant.token)
      if oracle.responseChecker.store.isTakenAway(lock, from: grant.lease) {
        fail("a\(index) loses \(grant) while its lease lasts")
      }
    }
  }

  /// Checks that a session survives for its TTL after each use, holds the last value written, and
  /// is gone once ended.
  private func checkSessionResult(
    _ index: Int, _ result: Result<Bytes, ClientError>, since startTime: Instant
  ) {
    guard let session = applications[index].session else { return }
    switch result {
    case .success(let value):
      if session.isEnded { fail("a\(index) uses a session that was ended") }
      if value != session.value, !session.uncertain.contains(value) {
        fail("a\(index) reads \(value) from its session, after writing \(session.value)")
      }
      applications[index].session?.lastUse = startTime
      reach(.sessionUsed)
    case .failure(let error) where error.code == .notFound:
      applications[index].session = nil
      let idle = now.since(session.lastUse).milliseconds
      // A session must not expire before its TTL. The check tolerates 2.5 times the maximum clock
      // drift, because one node's clock may be fast while another's is slow.
      guard !session.mayBeEnded,
        idle + 1 + idle * parameters.maxDrift / 400_000 < session.timeToLive
      else { return }
      fail("a\(index) loses its session of \(session.timeToLive) ms, \(idle) ms after a use")
    case .failure: break
    }
  }

  /// Checks that an election observer reports the correct leader at each revision and misses no
  /// change.
  private func observe(
    _ name: Bytes, with observer: ElectionObserver, after previous: ElectionObserver.LeaderChange?,
    maySkip: Bool, _ finish: @escaping (ClientError?) -> Void,
    pause: @escaping (@escaping () -> Void) -> Void
  ) {
    let range = KeyRange.prefix(name + "/".utf8)
    observer.next { [unowned self] event in
      guard case .changes(let changes) = event else {
        if case .ended(let error) = event { finish(error) }
        return
      }
      let leader = { [unowned self] (revision: UInt64) in
        oracle.responseChecker.store.items(range, at: revision).min {
          $0.createRevision < $1.createRevision
        }
      }
      var previous = previous
      for change in changes {
        if change.leader != leader(change.revision.number) { fail("an observer reports \(change)") }
        if let previous,
          let missed = oracle.responseChecker.store.firstChange(
            in: previous.revision.number..<change.revision.number,
            where: {
              !oracle.responseChecker.store.events(of: $0, for: WatchQuery(range: range)).isEmpty
                && leader($0) != previous.leader
            })
        {
          if maySkip {
            exempt(.observerSkipsAfterOutage)
          } else {
            fail("an observer misses the change of leader at revision \(missed)")
          }
        }
        previous = change
        reach(.leaderObserved)
      }
      if changes.count > 1 { reach(.leaderBatchObserved) }
      pause { [unowned self, previous] in
        observe(name, with: observer, after: previous, maySkip: maySkip, finish, pause: pause)
      }
    }
  }

  /// Describes any requests that are still open on these nodes, or returns nil if there are none.
  /// Watches whose clients are still connected do not count as leaks.
  func leakedRequests(at checkedNodes: [SimulatedNode]) -> String? {
    for node in checkedNodes where membership?.members[node.id] != nil {
      guard let process = node.process else { continue }
      let watching = watchers.count { $0.nodeIndex == node.nodeIndex }
      // Halve the number of open request contexts, because each watch uses two: one for the request
      // and one for the subscription.
      let open = max((process.services.openContexts + 1) / 2, process.replica.watchCount)
      if open > watching { return "\(node.id) has \(open) open requests, and \(watching) watchers" }
    }
    return nil
  }
}
