internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import Faults
internal import Histories
internal import RaftTypes
internal import Replica

// Request generation, node selection and timeouts of simulated clients.
extension SimulatedCluster {
  func wakeClient(_ index: Int) throws(SimulationViolation) {
    guard isSafetyPhase, clients[index].operation == nil,
      statistics.operations < reduction.operations ?? .max
    else { return }
    let task = nextTask(index)
    begin(task, client: index)
    recordInvocation(task, client: index)
    sendAttempt(index)
  }

  private func nextTask(_ index: Int) -> SimulatedClient.OperationKind {
    let client = clients[index]
    if client.usesSessions, client.session == nil { return .openSession }
    if index == 0, let task = nextAuthOperation() { return task }
    if client.usesCoordination { return nextCoordinationOperation(index) }
    if client.usesRanges { return nextRangeOperation(index) }
    let key = clientRandom.below(parameters.keys)
    if client.usesLists {
      return .readLists(read: key, append: clientRandom.below(parameters.keys), value: newValue())
    }
    switch clientRandom.below(10) {
    case 0...3: return .read(key: key)
    case 4...6: return .write(key: key, value: newValue())
    case _: return .compareAndSet(key: key, old: client.seen[key], new: newValue())
    }
  }

  func newValue() -> UInt64 {
    defer { nextValue += 1 }
    return nextValue
  }

  func begin(_ task: SimulatedClient.OperationKind, client index: Int) {
    var stamp: SessionSequence?
    if let session = clients[index].session, task.usesSessionSequence {
      clients[index].sequence += 1
      stamp = SessionSequence(session: session, sequence: clients[index].sequence)
    }
    clients[index].operation = SimulatedClient.PendingOperation(
      task: task,
      call: ClientCall(
        task.request(
          stamp, timeToLive: clients[index].timeToLive,
          clients[index].usesLeaseReads ? .lease : .linearizable),
        timeoutMilliseconds: UInt32(clamping: clientTimeout.milliseconds),
        caller: caller(of: index)),
      startTime: now, acknowledged: oracle.acknowledged)
  }

  /// Sends or retries the client's pending operation, preferring the node last reported as leader.
  func sendAttempt(_ index: Int) {
    clients[index].operation?.attempts += 1
    clients[index].attempt += 1
    guard let operation = clients[index].operation else { return }
    if operation.attempts > 1 { statistics.faults.add(.retry) }
    let number = clients[index].attempt
    var target = Int(clientRandom.below(UInt64(nodes.count)))
    if clients[index].usesAddress, !clients[index].isProbe {
      // The connection fails if no node holds the VIP.
      let holders = vipHolders
      // Normally one node holds the VIP. If several do, the request reaches one of them at random.
      let found = holders.count < 2 ? holders.first : holders.pick(&clientRandom)
      guard let holder = found else {
        schedule(.reply(client: index, attempt: number, from: 0, nil), in: clientDelay())
        return
      }
      target = holder
    } else if let hint = clients[index].leaderHint,
      clients[index].isProbe || clientRandom.chance(3, in: 4)
    {
      target = hint
    }
    clients[index].target = target
    note("c\(index)", "asks \(nodes[target].id): \(operation.task)")
    schedule(
      .request(client: index, attempt: number, to: target, operation.call), in: clientDelay())
    schedule(
      .clientTimeout(client: index, attempt: number),
      in: clientTimeout + .milliseconds(200))
  }

  // Client latency is always low. Network faults apply only between nodes.
  func clientDelay() -> TimeSpan {
    clientRandom.span(from: .microseconds(50), to: .milliseconds(2))
  }

  func handleRequest(_ client: Int, _ attempt: UInt64, _ node: SimulatedNode, _ call: ClientCall) {
    let isAtVIP = clients[client].usesAddress && !clients[client].isProbe
    let listener = (node.process?.services).map { isAtVIP ? $0.vipListener : $0.ownListener }
    guard let listener, listener.isAccepting else {
      schedule(
        .reply(client: client, attempt: attempt, from: node.nodeIndex, nil), in: clientDelay())
      return
    }
    if clients[client].attempt == attempt, let view = node.process?.view {
      clients[client].arrivalAtLeader = view.isLeader ? (view.term, now) : nil
    }
    let timeout = TimeSpan.milliseconds(UInt64(call.timeoutMilliseconds))
    let connection = UInt64(client) << 40 | attempt
    let isWait = if case .awaitChange = call.request { true } else { false }
    guard let services = node.process?.services,
      let context = services.open(isWait ? connection : nil, as: call.caller, timeout: timeout)
    else { return }
    guard isWait else {
      let answered = listener.track()
      return context.submit(call.request) { [unowned self, unowned node] reply in
        answered()
        context.end()
        runCheck { () throws(SimulationViolation) in
          try checkResponse(reply, to: client, attempt, by: node)
        }
        sendReply(client, attempt, reply, by: node)
      }
    }
    WatchSubscription(call.request, .init(duration: timeout), in: context).next {
      [unowned self, unowned node, unowned services] event in
      services.hangUp(connection)
      if case .reply(let reply) = event { sendReply(client, attempt, reply, by: node) }
    }
  }

  private func checkResponse(
    _ reply: ClientReply, to client: Int, _ attempt: UInt64, by node: SimulatedNode
  ) throws(SimulationViolation) {
    if case .range = reply.body { try checkRead(of: client, attempt, by: node) }
    guard node.nodeIndex == 0, case .written(let result) = reply.body, case .put = result.outcome
    else {
      return
    }
    let event = node.process?.services.takeAudited()
    guard event?.outcome == "done", event?.user == caller(of: client)?.name else {
      throw SimulationViolation(
        "audit: \(node.id) acknowledges a put, and records \(event, default: "nothing")")
    }
  }

  private func sendReply(
    _ client: Int, _ attempt: UInt64, _ reply: ClientReply, by node: SimulatedNode
  ) {
    // One response in 500 is lost to a broken connection.
    if isSafetyPhase, parameters.faultEvery != nil, clientRandom.chance(1, in: 500) {
      statistics.faults.add(.lostReply)
      schedule(.clientTimeout(client: client, attempt: attempt), in: clientDelay())
    } else {
      schedule(
        .reply(client: client, attempt: attempt, from: node.nodeIndex, reply),
        in: clientDelay())
    }
  }

  /// Breaks the connections of all clients and watchers of a crashed node.
  func disconnectClients(_ nodeIndex: Int) {
    for client in clients where client.operation != nil && client.target == nodeIndex {
      schedule(.clientTimeout(client: client.index, attempt: client.attempt), in: clientDelay())
    }
    for watcher in watchers where watcher.nodeIndex == nodeIndex {
      scheduleReconnect(watcher.index, in: clientDelay())
    }
  }

  /// Resets client connections to the VIP when its holder releases it.
  func resetVIPConnections(at nodeIndex: Int) {
    nodes[nodeIndex].process?.services.vipListener.reset()
    for client in clients
    where client.usesAddress && client.operation != nil && client.target == nodeIndex {
      schedule(.clientTimeout(client: client.index, attempt: client.attempt), in: clientDelay())
    }
  }

  /// Schedules the client's next operation so that all clients together achieve the configured
  /// rate.
  func scheduleNextOperation(_ index: Int) {
    let mean = TimeSpan.seconds(1) * UInt64(parameters.clients) / parameters.operationsPerSecond
    schedule(.clientWakes(index), in: clientRandom.span(from: mean / 2, to: mean * 3 / 2))
  }
}
