internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import Faults
internal import RaftCore
internal import RaftTypes
internal import Replica

// A node never goes back in time: whatever it serves from its own state is at least as new as what
// it could have served before a restart, or before its state or its disk was replaced.
extension World {
  /// Clients reconnect as soon as a node is back, some before it has a leader and some after.
  func scheduleStaleReads(afterStartOf node: SimulatedNode) {
    for latest in [.milliseconds(1), settings.heartbeat, settings.electionMost * 2] {
      schedule(.staleRead(node.place), in: clientDice.span(from: .zero, to: latest))
    }
  }

  func readStale(at node: SimulatedNode) {
    guard let process = node.process,
      let context = process.services.open(nil, as: trusted, timeout: swarm.clientTimeout)
    else { return }
    let query = RangeQuery(range: .prefix(Array("k".utf8)[...]))
    context.submit(.read(query, .stale)) { [unowned self, unowned node] reply in
      context.end()
      guard case .range(let page) = reply.body else { return }
      checking { () throws(Violation) in try oracle.book.check(query, page, reply.stamp) }
      tally.staleReads += 1
      if node.process?.view.leader == nil { tally.staleReadsWithoutLeader += 1 }
    }
  }

  /// Checks the responses of a step, and the node's claim that it has caught up, on which its
  /// readiness and etcd's Status rest.
  func checkNoRewind(_ node: SimulatedNode, _ process: NodeProcess, _ effects: ReplicaEffects)
    throws(Violation)
  {
    func check(_ index: LogIndex, against floor: LogIndex) throws(Violation) {
      guard index < floor else { return }
      throw Violation("back in time: \(node.id) serves \(index) after \(floor)")
    }
    // A long read may end after a later short one, so responses are held to earlier runs only.
    for answer in effects.answers {
      switch answer.reply.body {
      case .range, .found: try check(answer.reply.stamp.index, against: process.servedBeforeStart)
      case _: break
      }
    }
    for event in effects.news {
      guard case .reply(let reply) = event.body else { continue }
      try check(reply.stamp.index, against: process.servedBeforeStart)
    }
    guard process.view.isSound, !process.view.isRewound else { return }
    try check(process.view.applied, against: node.served)
    node.served = process.view.applied
  }
}
