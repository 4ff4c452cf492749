internal import Determinism
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes
internal import Replica

// Checks that a follower with a live leader grants no votes, and that a leader without a quorum
// steps down.
extension SimulatedCluster {
  /// Records the leader and follower messages among the inputs of the last iteration.
  func recordContacts(_ inputs: [ReplicaInput], at node: SimulatedNode, _ view: ObservedNodeState) {
    let local = node.clock.local(now)
    if view.isLeader { node.contacts.recordLeadership(view.term, of: nodes.count, at: local) }
    for input in inputs {
      if case .linkLost(_, let loss) = input, loss.direction == .incoming, loss.reset {
        // A connection reset suggests that the leader crashed, so the node may vote without waiting
        // for a timeout (a deviation from Raft dissertation §4.2.3).
        node.contacts.clearLeader()
      }
      guard case .frame(.raft(let envelope), let peer) = input else { continue }
      // A message from a newer term shows that this node's leader has been deposed. Pre-vote
      // requests and vote requests outside a leadership transfer do not count. This test must come
      // before messages are filtered by term below, because the node may have reached an even newer
      // term in this iteration.
      switch envelope.message {
      case .voteRequest(let request) where !request.isTransfer: break
      case .preVoteRequest: break
      case _ where envelope.term > node.contacts.followed?.term ?? envelope.term:
        node.contacts.clearLeader()
      case _: break
      }
      guard envelope.term == view.term else { continue }
      switch envelope.message {
      case .append, .heartbeat, .snapshotChunk:
        if view.leader == peer { node.contacts.recordLeaderContact(in: view.term, at: local) }
      case .appendReply:
        if view.isLeader { node.contacts.recordResponse(Int(peer.number) - 1, at: local) }
      case .heartbeatReply(let reply):
        guard view.isLeader else { continue }
        node.contacts.recordResponse(Int(peer.number) - 1, at: local)
        node.contacts.recordResponse(Int(peer.number) - 1, round: reply.round)
      case _: break
      }
    }
  }

  /// Checks that a leader steps down after two maximum election timeouts without quorum contact, so
  /// that its clients do not wait in vain (pitfalls 41, 45).
  func checkQuorumContact(_ node: SimulatedNode, _ view: ObservedNodeState)
    throws(SimulationViolation)
  {
    // To save time, check only every eighth iteration. A leader that has lost its quorum stays in
    // that state long enough to be detected.
    guard view.isLeader, statistics.turns % 8 == 0,
      let membership = node.process?.replica.state.core.membership
    else { return }
    let local = node.clock.local(now)
    let since = node.contacts.recordVoters(
      membership.voters + (membership.outgoing ?? []), at: local)
    for voterSet in [membership.voters, membership.outgoing ?? []] {
      guard let lastContact = node.contacts.lastQuorumContact(of: voterSet, by: node.id) else {
        continue
      }
      guard
        local <= max(lastContact, since) + settings.maxElectionTimeout * 2 + settings.heartbeat * 2
      else {
        throw SimulationViolation(
          "\(node.id) leads \(view.term) and hears no majority of \(voterSet)")
      }
    }
  }

  /// Checks that after hearing from a leader, a node grants no vote for the minimum election
  /// timeout, even if it restarts. The leader's lease relies on this rule (Raft dissertation §4.2.3
  /// and §6.4.1, pitfalls 20 and 28). Leadership transfers are exempt.
  func checkVoteTiming(_ node: SimulatedNode, _ frame: PeerFrame) throws(SimulationViolation) {
    guard case .raft(let envelope) = frame else { return }
    switch envelope.message {
    case .heartbeat(let heartbeat): node.contacts.recordHeartbeat(heartbeat.round, at: now)
    case .voteRequest(let request) where request.isTransfer:
      oracle.recordTransfer(envelope.term)
      // The leader released its lease before it told this node to campaign.
      node.contacts.clearLeader()
    case .voteReply(let reply) where reply.granted:
      guard let followed = node.contacts.followed, followed.term < envelope.term,
        !oracle.isTransfer(envelope.term)
      else { return }
      guard node.clock.local(now) >= followed.at + settings.minElectionTimeout else {
        throw SimulationViolation(
          "\(node.id) votes in \(envelope.term) and heard the leader of \(followed.term) just now")
      }
    case _: break
    }
  }
}
