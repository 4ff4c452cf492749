internal import KeyValueStore
internal import RaftCore
internal import RaftTypes
internal import Replica
internal import SimulatedHosts

// Invariant checks that run after event-loop iterations.
extension SimulatedCluster {
  /// Checks a replica's invariants after one event-loop iteration. The replica is passed `inout`
  /// only to avoid a copy.
  func check(
    _ replica: inout Replica, _ old: ObservedNodeState, _ view: ObservedNodeState,
    _ effects: ReplicaEffects
  ) throws(SimulationViolation) {
    let id = replica.state.core.id
    try view.check(after: old, of: id)
    try checkLog(&replica, effects.storage)
    if !effects.storage.isEmpty { try checkConfiguration(&replica, effects.storage) }
    if view.commit > old.commit {
      try checkCommitted(&replica, old.commit, view.commit)
      if view.isLeader, old.isLeader, view.term == old.term { try checkCommitTerm(&replica) }
    }
    try checkMajorities(&replica, old, view)
    try checkLogBase(&replica, old, view)
    if view.applied > old.applied {
      try oracle.recordApplied(view.applied, hash: replica.state.store.stateHash, by: id)
    }
    if view.isLeader, !old.isLeader || view.term != old.term {
      try oracle.recordLeader(replica.state.core)
    }
    try checkIssuedNumbers(&replica, old, view)
    if view.isLeader, !old.isLeader, isWitness(node(id)) { reach(.witnessElected) }
    if view.holdsAddress, !old.holdsAddress { try checkHolder(&replica) }
    transcript.mix(view.term.number << 32 ^ view.commit.number << 8 ^ id.number)
    transcript.mix(
      view.last.index.number << 16 ^ UInt64(effects.frames.count) << 8
        ^ UInt64(effects.responses.count))
    statistics.frames += effects.frames.count
  }

  // Checks Raft's log matching property for the entries appended in this event-loop iteration. The
  // log writes are visited newest first, so that a write can be skipped if a later write has
  // replaced the entry just before it.
  private func checkLog(
    _ replica: inout Replica, _ jobs: [StorageJob]
  ) throws(SimulationViolation) {
    var replaced = LogIndex(.max)
    for case .log(let write) in jobs.reversed() {
      guard case .append(let entries) = write.change, let first = entries.first else { return }
      let previous = first.index.previous
      if previous < replaced, let before = replica.state.core.log.term(at: previous) {
        try oracle.recordEntries(
          entries, after: LogPosition(term: before, index: previous), in: replica.state.core.id)
      }
      replaced = min(replaced, first.index)
    }
  }

  private func checkCommitted(
    _ replica: inout Replica, _ before: LogIndex, _ commit: LogIndex
  ) throws(SimulationViolation) {
    oracle.now = now
    var index = before.next
    while index <= commit {
      // Skip entries compacted in the same iteration: they arrived in a snapshot.
      if let term = replica.state.core.log.term(at: index),
        index > replica.state.core.log.base.index
      {
        try oracle.recordCommit(
          LogPosition(term: term, index: index), by: replica.state.core.id,
          in: replica.state.core.term)
      }
      index = index.next
    }
    try checkExpired()
  }

  // A leader must not commit an older term's entry by counting replicas (Raft figure 8, pitfall 1).
  private func checkCommitTerm(_ replica: inout Replica) throws(SimulationViolation) {
    let (id, term, commit) = (
      replica.state.core.id, replica.state.core.term, replica.state.core.commit
    )
    guard replica.state.core.log.term(at: commit) == term else {
      throw SimulationViolation(
        "\(id) in \(term): a leader commits only its own term's entries by counting")
    }
  }

  // A node that takes the VIP must be able to serve requests immediately (pitfall 63).
  private func checkHolder(_ replica: inout Replica) throws(SimulationViolation) {
    let id = replica.state.core.id
    guard case .leader(let leadership) = replica.state.core.role,
      replica.state.store.appliedIndex >= leadership.termStart
    else { throw SimulationViolation("\(id) holds the address and cannot serve") }
  }

  /// Checks that a node does not consider itself the VIP holder while another node holds the VIP.
  /// It is not an error if no node holds it, because the kernel may expire the VIP just before the
  /// process releases it. The exemptions for two holders apply.
  func checkAddress(_ node: SimulatedNode, _ view: ObservedNodeState) throws(SimulationViolation) {
    guard view.holdsAddress else { return }
    if let fleet {
      guard fleet.exclusivity.hasRival(of: node.host, for: HostFleet.vip) else { return }
    } else if loopbackHolder ?? node.nodeIndex == node.nodeIndex {
      return
    }
    throw SimulationViolation("\(node.id) holds the address no more and does not know it")
  }

  /// Returns nil if all given nodes have the same state, including every acknowledged write.
  /// Otherwise describes the difference.
  func convergenceProblem(of quorum: [SimulatedNode]) -> String? {
    let states = quorum.compactMap { node in
      node.process.map {
        (node.id, $0.replica.state.store.appliedIndex, $0.replica.state.store.stateHash)
      }
    }
    guard states.count == quorum.count, let first = states.first else { return "a node is down" }
    for state in states where state.1 != first.1 || state.2 != first.2 {
      return "\(first.0) has applied \(first.1), \(state.0) \(state.1)"
    }
    guard first.1 >= oracle.acknowledged, first.1 == oracle.lastCommitted else {
      return "\(first.0) has applied \(first.1), chosen is \(oracle.lastCommitted)"
    }
    return nil
  }
}
