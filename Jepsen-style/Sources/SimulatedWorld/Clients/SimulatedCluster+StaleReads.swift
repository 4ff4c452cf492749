internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import Faults
internal import RaftCore
internal import RaftTypes
internal import Replica

// Checks that stale reads do not go back in time when a node restarts, or when its state machine or
// disk is replaced. Afterwards, the node must never serve older state than it could have served
// before.
extension SimulatedCluster {
  /// Schedules stale reads shortly after a node starts, timed so that some arrive before it has
  /// found a leader and some after.
  func scheduleStaleReads(afterStartOf node: SimulatedNode) {
    for latest in [.milliseconds(1), settings.heartbeat, settings.maxElectionTimeout * 2] {
      schedule(.staleRead(node.nodeIndex), in: clientRandom.span(from: .zero, to: latest))
    }
  }

  func readStale(at node: SimulatedNode) {
    guard let process = node.process,
      let context = process.services.open(nil, as: trustedCaller, timeout: clientTimeout)
    else { return }
    let query = RangeQuery(range: .prefix(Array("k".utf8)[...]))
    context.submit(.read(query, .stale)) { [unowned self, unowned node] reply in
      context.end()
      guard case .range(let page) = reply.body else { return }
      runCheck { () throws(SimulationViolation) in
        try oracle.responseChecker.check(query, page, reply.header)
      }
      reach(.staleReadAfterStart)
      if node.process?.view.leader == nil { reach(.staleReadWithoutLeader) }
    }
  }

  /// Checks that a node never serves state older than it served before its last restart. Once log
  /// replay has finished, the node's applied index must not go backwards either, because the
  /// readiness check and etcd's Status RPC rely on that index.
  func checkNoRewind(_ node: SimulatedNode, _ process: NodeProcess, _ effects: ReplicaEffects)
    throws(SimulationViolation)
  {
    func check(_ index: LogIndex, against floor: LogIndex) throws(SimulationViolation) {
      guard index < floor else { return }
      throw SimulationViolation("back in time: \(node.id) serves \(index) after \(floor)")
    }
    // Compare responses only with what was served before the last restart. Within one process, a
    // slow read may legitimately finish after a newer one.
    for response in effects.responses {
      switch response.reply.body {
      case .range, .found:
        try check(response.reply.header.index, against: process.servedBeforeStart)
      case _: break
      }
    }
    for event in effects.notifications {
      guard case .reply(let reply) = event.body else { continue }
      try check(reply.header.index, against: process.servedBeforeStart)
    }
    guard process.view.isStateValid, !process.view.isRewound else { return }
    try check(process.view.applied, against: node.served)
    node.served = process.view.applied
  }
}
