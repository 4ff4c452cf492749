internal import AddressHosting
internal import Determinism
internal import RaftCore
internal import Replica

// The sockets' part in a drain, and graceful restarts.
extension SimulatedCluster {
  func drain(
    _ listener: SimulatedListener?, of node: SimulatedNode,
    _ steps: ArraySlice<VIPDrainStep> = [.endKeepAlive, .finishConnections],
    then completion: @escaping () -> Void
  ) {
    guard let listener else { return }
    guard let step = steps.first else { return completion() }
    // Some drains never end, so that the replica's own deadline is needed.
    if isSafetyPhase, clientRandom.chance(1, in: 40) {
      listener.hasStuckDrain = true
      return
    }
    if step == .finishConnections { listener.isAccepting = false }
    let longest = TimeSpan.seconds(1)
    let end =
      step == .finishConnections || clientRandom.chance(1, in: 8) ? now + longest : now
    let generation = listener.generation
    check(every: clientDelay() * 4) { [unowned self, unowned node, weak listener] in
      guard let listener, listener.generation == generation else { return true }
      guard node.pausedUntil == nil, now >= end || (!listener.isAccepting && listener.isIdle)
      else { return false }
      drain(listener, of: node, steps.dropFirst(), then: completion)
      return true
    }
  }

  func drainClients(of node: SimulatedNode) {
    drain(node.process?.services.ownListener, of: node) { [unowned self, unowned node] in
      // A leader that found no successor still has clients at the VIP.
      let vip = node.process?.services.vipListener
      drain(vip, of: node, [.finishConnections]) { [unowned self, unowned node] in
        enqueue(.clientsDrained, to: node)
      }
    }
  }

  /// Calls `isDone` in the background until it returns true.
  func check(every interval: TimeSpan, _ isDone: @escaping () -> Bool) {
    schedule(at: now + interval) { [unowned self] in
      if !isDone() { check(every: interval, isDone) }
    }
  }

  /// Stops a node gracefully, and starts it `downtime` after its exit.
  func restart(_ node: SimulatedNode, downtime: TimeSpan) {
    enqueue(.stop, to: node)
    check(every: settings.heartbeat) { [unowned self, unowned node, run = node.runID] in
      if node.isUp { return node.runID != run }
      schedule(.start(node.nodeIndex), in: downtime)
      return true
    }
  }

  /// Waits for the nodes that are stopping, and starts them again.
  func finishRestarts(of subset: [SimulatedNode]) throws(SimulationViolation) {
    let stopping = subset.filter { $0.process?.replica.isLeaving == true }
    guard !stopping.isEmpty else { return }
    let hasExited = try poll(until: now + timeout + .seconds(30)) {
      stopping.allSatisfy { $0.process?.replica.isLeaving != true }
    }
    guard hasExited else {
      throw SimulationViolation("liveness: one of \(stopping.map(\.id)) never stops")
    }
    for node in stopping where !node.isUp { try start(node) }
    try runReadyNodes()
  }
}
