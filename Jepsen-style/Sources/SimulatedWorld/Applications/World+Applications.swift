internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import Faults
internal import RaftTypes
internal import Replica

// Applications use the production services at a node, as a protocol does on their behalf.
extension World {
  func addApplications() {
    guard swarm.levels != .first else { return }
    for index in 0..<min(swarm.clients - 1, Int(clientDice.below(4))) {
      let caller = swarm.hasUsers ? Caller.user("u\(index)", password: 0) : nil
      applications.append(Application(index: index, caller: caller))
      schedule(.applicationWakes(index, attempt: 0), in: .milliseconds(clientDice.below(1000)))
    }
  }

  func applicationWakes(_ index: Int, after attempt: UInt64) {
    guard isSafetyPhase, applications[index].attempt == attempt,
      tally.operations < reduction.operations ?? .max
    else { return }
    applications[index].attempt += 1
    let (attempt, request) = (attempt + 1, nextRequest(index))
    let node = nodes.pick(&clientDice)
    note("a\(index)", "asks \(node.id): \(request)")
    schedule(
      .applicationRequest(index, attempt: attempt, to: node.place, request), in: clientDelay())
    // Within a few round trips, a hang-up falls between the steps of a request.
    var longest: TimeSpan = [.milliseconds(20), .milliseconds(300), .seconds(4)].pick(&clientDice)
    // An observer has to stay for several changes of leader.
    if case .observe = request, clientDice.chance(3, in: 4) { longest = .seconds(4) }
    let timeout = clientDice.span(from: .milliseconds(3), to: longest)
    schedule(
      .hangUp(node.place, connection: applications[index].connection(of: attempt)), in: timeout)
    schedule(.applicationWakes(index, attempt: attempt), in: timeout + .milliseconds(100))
  }

  private func nextRequest(_ index: Int) -> Application.Request {
    if let retry = applications[index].unfinished.take(), clientDice.chance(1, in: 2) {
      return retry
    }
    if let lock = applications[index].lock.take(), clientDice.chance(3, in: 4) {
      return .unlock(lock)
    }
    let name = Array("lock\(clientDice.below(2))".utf8)[...]
    switch clientDice.below(8) {
    case 0...2:
      let key = clientDice.chance(1, in: 2) ? Array("a\(index)-\(newValue())".utf8)[...] : nil
      let wait = [.zero, .milliseconds(200), .seconds(3)].pick(&clientDice) as TimeSpan
      applications[index].unfinished = .lock(name, timeToLive: timeToLive(), wait: wait, key: key)
      return applications[index].unfinished ?? nextRequest(index)
    case 3: return .observe(name, waitsForLeader: clientDice.chance(1, in: 3))
    case _: return nextOfSession(index)
    }
  }

  private func nextOfSession(_ index: Int) -> Application.Request {
    let value = Oracle.value(newValue())[...]
    guard let id = applications[index].session?.id else {
      return .createSession(value: value, timeToLive: timeToLive())
    }
    switch clientDice.below(8) {
    case 0:
      applications[index].session?.mayBeEnded = true
      return .endSession(id)
    case 1...3:
      applications[index].session?.uncertain.append(value)
      return .updateSession(id, value: value)
    case _: return .readSession(id)
    }
  }

  /// The request arrives at a node.
  func serve(
    _ request: Application.Request, of index: Int, _ attempt: UInt64, at node: SimulatedNode
  ) {
    let (caller, connection) = (
      applications[index].caller, applications[index].connection(of: attempt)
    )
    guard let services = node.process?.services,
      let context = services.open(
        connection, as: caller, timeout: swarm.clientTimeout, inspected: true)
    else { return }
    let begun = now
    let finish = { [unowned self, unowned services] (error: ClientError?) in
      services.hangUp(connection)
      note("a\(index)", "is done: \(error?.code.rawValue ?? "ok")")
      if let error, error.code == .internalError { fail("a\(index) gets \(error.message)") }
      schedule(.applicationWakes(index, attempt: attempt), in: .milliseconds(clientDice.below(300)))
    }
    let isWanted = { !context.isEnded }
    context.services.authenticate(
      caller?.name.map { .certificate($0) }, as: .user, action: "request",
      isWanted: isWanted
    ) { [unowned self] result in
      guard case .failure(let error) = result else {
        return run(request, of: index, attempt, since: begun, in: context, finish)
      }
      // Users are created together with authentication, and never removed.
      if error.code == .unauthenticated { fail("a\(index) is rejected: \(error.message)") }
      finish(error)
    }
  }

  private func run(
    _ request: Application.Request, of index: Int, _ attempt: UInt64, since begun: Instant,
    in context: RequestContext, _ finish: @escaping (ClientError?) -> Void
  ) {
    /// A client that has moved on knows nothing of the result.
    func completion<Value>(
      _ take: @escaping (World, Result<Value, ClientError>) -> Void
    ) -> Completion<Value> {
      { [unowned self] result in
        if applications[index].attempt == attempt { take(self, result) }
        if case .failure(let error) = result { finish(error) } else { finish(nil) }
      }
    }
    let sessions = WebSessionService(context, WriteOptions())
    switch request {
    case .lock(let name, let timeToLive, let wait, let key):
      let lease = LockAcquisition.Lease.new(
        context.services.newLeaseID(), timeToLive: timeToLive, idempotencyKey: key)
      LockWaiter.acquire(
        LockAcquisition(LockQueue(name, scope: .direct), lease: lease),
        .init(wait: wait, outageTolerance: .seconds(2)), in: context,
        completion { $0.acquired($1, by: index) })
    case .unlock(let lock): context.write(.release(lock), WriteOptions(), completion { _, _ in })
    case .observe(let name, let waitsForLeader):
      let observer = ElectionObserver(
        LockQueue(name, scope: .direct), .init(waitsForLeader: waitsForLeader), in: context)
      // Only a client that reads slowly is sent several changes at once.
      let pause = [.zero, .milliseconds(500), .seconds(1)].pick(&clientDice) as TimeSpan
      observe(name, with: observer, after: nil, maySkip: waitsForLeader, finish) {
        context.schedule(after: pause, $0)
      }
    case .createSession(let value, let timeToLive):
      // Eight bytes, so that the name is not taken for the value of a write.
      sessions.create(
        user: Array("visitor\(index)".utf8)[...], value: value, timeToLive: timeToLive,
        completion { world, result in
          guard case .success(let session) = result else { return }
          world.applications[index].session = Application.Session(
            id: session.id, timeToLive: timeToLive, value: value, lastUse: begun)
        })
    case .readSession(let id):
      sessions.read(id, completion { $0.usedSession(index, $1.map(\.value), since: begun) })
    case .updateSession(let id, let value):
      sessions.update(
        id, value: value, ifRevision: nil,
        completion { world, result in
          if case .success = result {
            world.applications[index].session?.value = value
            world.applications[index].session?.uncertain.removeAll { $0 == value }
          }
          world.usedSession(index, result.map { _ in value }, since: begun)
        })
    case .endSession(let id):
      sessions.end(
        id,
        completion { world, result in
          if case .success = result { world.applications[index].session?.isEnded = true }
        })
    }
  }

  // MARK: Properties

  private func fail(_ what: String) {
    checking { () throws(Violation) in throw Violation("services: \(what)") }
  }

  private func acquired(_ result: Result<LockAcquisition.Grant, ClientError>, by index: Int) {
    applications[index].unfinished = nil
    guard case .success(let grant) = result else { return }
    let lock = LockGuard(name: grant.name, token: grant.token)
    if let holder = oracle.book.store.rival(of: lock) {
      fail("a\(index) gets \(grant), which \(holder) has")
    }
    applications[index].lock = lock
    tally.serviceLocks += 1
  }

  /// A session lives for its TTL after each use, has the last value, and is gone once it is ended.
  private func usedSession(_ index: Int, _ result: Result<Bytes, ClientError>, since begun: Instant)
  {
    guard let session = applications[index].session else { return }
    switch result {
    case .success(let value):
      if session.isEnded { fail("a\(index) uses a session that was ended") }
      if value != session.value, !session.uncertain.contains(value) {
        fail("a\(index) reads \(value) from its session, after writing \(session.value)")
      }
      applications[index].session?.lastUse = begun
      tally.sessionUses += 1
    case .failure(let error) where error.code == .notFound:
      applications[index].session = nil
      let idle = now.since(session.lastUse).milliseconds
      // One clock may be fast, and another slow.
      guard !session.mayBeEnded, idle + 1 + idle * swarm.driftMost / 400_000 < session.timeToLive
      else { return }
      fail("a\(index) loses its session of \(session.timeToLive) ms, \(idle) ms after a use")
    case .failure: break
    }
  }

  /// An observer reports the true leader at each revision that it names, and every change of it.
  private func observe(
    _ name: Bytes, with observer: ElectionObserver, after previous: ElectionObserver.Change?,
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
        oracle.book.store.items(range, at: revision).min { $0.createRevision < $1.createRevision }
      }
      var previous = previous
      for change in changes {
        if change.leader != leader(change.revision.number) { fail("an observer reports \(change)") }
        if let previous, !maySkip,
          let missed = (previous.revision.number..<change.revision.number).first(where: {
            !oracle.book.store.events(of: $0, for: WatchQuery(range: range)).isEmpty
              && leader($0) != previous.leader
          })
        {
          fail("an observer misses the change of leader at revision \(missed)")
        }
        previous = change
        tally.leadersObserved += 1
      }
      if changes.count > 1 { tally.leaderBatches += 1 }
      pause { [unowned self, previous] in
        observe(name, with: observer, after: previous, maySkip: maySkip, finish, pause: pause)
      }
    }
  }

  /// What is open at these nodes beyond the watches of connected clients.
  func leftovers(at some: [SimulatedNode]) -> String? {
    for node in some where membership?.members[node.id] != nil {
      guard let process = node.process else { continue }
      let watching = watchers.count { $0.place == node.place }
      // A watch has the context of its request, and one of its own.
      let open = max((process.services.openContexts + 1) / 2, process.replica.watchCount)
      if open > watching { return "\(node.id) has \(open) open requests, and \(watching) watchers" }
    }
    return nil
  }
}
