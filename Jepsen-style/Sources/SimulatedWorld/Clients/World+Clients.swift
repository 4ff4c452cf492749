internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import Faults
internal import Histories
internal import RaftTypes
internal import Replica

// Clients: what they ask, whom, and how long they wait.
extension World {
  func clientWakes(_ index: Int) throws(Violation) {
    guard isSafetyPhase, clients[index].operation == nil,
      tally.operations < reduction.operations ?? .max
    else { return }
    let task = nextTask(index)
    begin(task, client: index)
    invoke(task, client: index)
    attempt(index)
  }

  private func nextTask(_ index: Int) -> SimulatedClient.Task {
    let client = clients[index]
    if client.usesSessions, client.session == nil { return .openSession }
    if index == 0, let task = nextOfRights() { return task }
    if client.coordinates { return nextCoordinating(index) }
    if client.browses { return nextBrowsing(index) }
    let key = clientDice.below(swarm.keys)
    if client.usesLists {
      return .look(read: key, append: clientDice.below(swarm.keys), value: newValue())
    }
    switch clientDice.below(10) {
    case 0...3: return .read(key: key)
    case 4...6: return .write(key: key, value: newValue())
    case _: return .compareAndSet(key: key, old: client.seen[key], new: newValue())
    }
  }

  func newValue() -> UInt64 {
    defer { nextValue += 1 }
    return nextValue
  }

  func begin(_ task: SimulatedClient.Task, client index: Int) {
    var stamp: SessionStamp?
    if let session = clients[index].session, task.isStamped {
      clients[index].sequence += 1
      stamp = SessionStamp(session: session, sequence: clients[index].sequence)
    }
    clients[index].operation = SimulatedClient.Operation(
      task: task,
      call: ClientCall(
        task.request(
          stamp, timeToLive: clients[index].timeToLive,
          clients[index].trustsLeases ? .lease : .linearizable),
        timeoutMilliseconds: UInt32(clamping: swarm.clientTimeout.milliseconds),
        caller: caller(of: index)),
      begun: now, acknowledged: oracle.acknowledged)
  }

  /// Sends the operation once more, to a node that may know better.
  func attempt(_ index: Int) {
    clients[index].operation?.attempts += 1
    clients[index].attempt += 1
    guard let operation = clients[index].operation else { return }
    if operation.attempts > 1 { tally.faults.add(.retry) }
    let number = clients[index].attempt
    var target = Int(clientDice.below(UInt64(nodes.count)))
    if clients[index].usesAddress, !clients[index].isProbe {
      // Nobody answers at an address that nobody holds.
      let holders = segment.holders(at: now)
      // The network decides which of two it finds; one is the rule.
      let found = holders.count < 2 ? holders.first : holders.pick(&clientDice)
      guard let holder = found else {
        schedule(.reply(client: index, attempt: number, from: 0, nil), in: clientDelay())
        return
      }
      target = holder
    } else if let hint = clients[index].hint,
      clients[index].isProbe || clientDice.chance(3, in: 4)
    {
      target = hint
    }
    clients[index].target = target
    note("c\(index)", "asks \(nodes[target].id): \(operation.task)")
    schedule(
      .request(client: index, attempt: number, to: target, operation.call), in: clientDelay())
    schedule(
      .silence(client: index, attempt: number),
      in: swarm.clientTimeout + .milliseconds(200))
  }

  // Clients are near their nodes; the network between nodes is the bad one.
  func clientDelay() -> TimeSpan {
    clientDice.span(from: .microseconds(50), to: .milliseconds(2))
  }

  func request(_ client: Int, _ attempt: UInt64, _ node: SimulatedNode, _ call: ClientCall) {
    guard node.isUp else {
      schedule(.reply(client: client, attempt: attempt, from: node.place, nil), in: clientDelay())
      return
    }
    if clients[client].attempt == attempt, let view = node.process?.view {
      clients[client].askedLeader = view.isLeader ? (view.term, now) : nil
    }
    let timeout = TimeSpan.milliseconds(UInt64(call.timeoutMilliseconds))
    let connection = UInt64(client) << 40 | attempt
    let isWait = if case .awaitChange = call.request { true } else { false }
    guard let services = node.process?.services,
      let context = services.open(isWait ? connection : nil, as: call.caller, timeout: timeout)
    else { return }
    guard isWait else {
      return context.submit(call.request) { [unowned self, unowned node] reply in
        context.end()
        checking { () throws(Violation) in try checkResponse(reply, to: client, attempt, by: node) }
        answered(client, attempt, reply, by: node)
      }
    }
    WatchSubscription(call.request, .init(duration: timeout), in: context).next {
      [unowned self, unowned node, unowned services] news in
      services.hangUp(connection)
      if case .reply(let reply) = news { answered(client, attempt, reply, by: node) }
    }
  }

  private func checkResponse(
    _ reply: ClientReply, to client: Int, _ attempt: UInt64, by node: SimulatedNode
  ) throws(Violation) {
    if case .range = reply.body { try checkRead(of: client, attempt, by: node) }
    guard node.place == 0, case .written(let result) = reply.body, case .put = result.outcome else {
      return
    }
    let event = node.process?.services.takeAudited()
    guard event?.outcome == "done", event?.user == caller(of: client)?.name else {
      throw Violation(
        "audit: \(node.id) acknowledges a put, and records \(event, default: "nothing")")
    }
  }

  private func answered(
    _ client: Int, _ attempt: UInt64, _ reply: ClientReply, by node: SimulatedNode
  ) {
    // An answer in five hundred is lost with its connection.
    if isSafetyPhase, swarm.faultEvery != nil, clientDice.chance(1, in: 500) {
      tally.faults.add(.lostReply)
      schedule(.silence(client: client, attempt: attempt), in: clientDelay())
    } else {
      schedule(
        .reply(client: client, attempt: attempt, from: node.place, reply),
        in: clientDelay())
    }
  }

  /// A node's process is gone: everyone who waits for it hears of that.
  func clientsLose(_ place: Int) {
    for client in clients where client.operation != nil && client.target == place {
      schedule(.silence(client: client.index, attempt: client.attempt), in: clientDelay())
    }
    for watcher in watchers where watcher.place == place { move(watcher.index, in: clientDelay()) }
  }

  /// The holder lets go of the address and resets the connections to it.
  func connectionsToAddressEnd(at place: Int) {
    for client in clients
    where client.usesAddress && client.operation != nil && client.target == place {
      schedule(.silence(client: client.index, attempt: client.attempt), in: clientDelay())
    }
  }

  /// The next operation, so that all clients together keep their rate.
  func rest(_ index: Int) {
    let mean = TimeSpan.seconds(1) * UInt64(swarm.clients) / swarm.operationsPerSecond
    schedule(.clientWakes(index), in: clientDice.span(from: mean / 2, to: mean * 3 / 2))
  }
}
