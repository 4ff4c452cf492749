internal import Determinism
internal import Exemptions
internal import RaftCore
internal import RaftTypes
internal import Replica

// Checks quorum decisions against the messages that nodes sent and the contents of their disks.
extension SimulatedCluster {
  /// Checks a leader's quorum decisions after one iteration.
  func checkMajorities(
    _ replica: inout Replica, _ old: ObservedNodeState, _ view: ObservedNodeState
  ) throws(SimulationViolation) {
    let node = node(replica.state.core.id)
    let before = node.process?.configuration
    if before?.index != replica.state.core.configurations.effectiveIndex {
      node.process?.configuration = MembershipAtLogIndex(replica.state.core)
    }
    guard view.isLeader, let now = node.process?.configuration else { return }
    // A configuration may be appended only after the previous one is committed (dissertation §4.1;
    // pitfalls 27 and 31).
    if let before, old.isLeader, view.term == old.term, now.index > before.index,
      before.index > view.commit
    {
      throw SimulationViolation(
        "\(node.id) follows \(now.index) before \(before.index) is committed")
    }
    if let before, old.isLeader, view.term == old.term,
      now.membership.voters != before.membership.voters
    {
      try checkLiveMajority(of: now.membership, appendedBy: node)
    }
    let known = before.map { $0.index == now.index ? [now] : [$0, now] } ?? [now]
    if !old.isLeader || view.term > old.term { try checkElected(node, view.term, by: known) }
    if view.commit > old.commit { try checkCommitDurability(node, old, view, under: known) }
  }

  /// Checks that a majority of the voters in a new configuration is alive. The leader cannot know
  /// about very recent failures. A voter therefore counts as failed only if it went down before the
  /// operator's request, or more than an election timeout ago.
  private func checkLiveMajority(
    of membership: Membership, appendedBy leader: SimulatedNode
  ) throws(SimulationViolation) {
    let removedVoter = membership.outgoing?.first {
      !membership.voters.contains($0) && membership.members[$0]?.prospect != .promotion
    }
    let requestedAt = removedVoter.flatMap { id in
      membershipRequests.first { $0.removedVoter == id }?.requestedAt
    }
    let failed = membership.voters.filter { voter in
      guard let since = node(voter).unresponsiveSince else { return false }
      // Add 10 % to the election timeout, because the leader measures it with a clock that may be
      // slow.
      return since + settings.maxElectionTimeout * 11 / 10 < now || since < requestedAt ?? since
    }
    if nodes.contains(where: { $0.unresponsiveSince != nil }) {
      reach(.changeBesideFailedNode)
    }
    let majority = Quorum.size(of: membership.voters.count)
    guard membership.voters.count - failed.count < majority else {
      let responsive = membership.voters.count { node($0).unresponsiveSince == nil }
      if responsive < majority { exempt(.voterFailedJustBeforeChange) }
      return
    }
    throw SimulationViolation(
      "live majority: \(leader.id) appends the voters \(membership.voters), and \(failed) are down")
  }

  // A joint configuration needs a majority of both voter sets (Raft §6).
  private func checkElected(
    _ node: SimulatedNode, _ term: Term, by configurations: [MembershipAtLogIndex]
  ) throws(SimulationViolation) {
    let isElected = configurations.contains { configuration in
      configuration.membership.voterSets.allSatisfy { voterSet in
        voterSet.count { self.node($0).hasVoted(for: node.id, in: term) } > voterSet.count / 2
      }
    }
    guard isElected else {
      throw SimulationViolation("\(node.id) leads \(term) and no majority chose it")
    }
  }

  // Checks that a committed entry is durable on a majority of each voter set (Raft §5.3, §6;
  // pitfalls 4, 11, 12).
  //
  // If the configuration changed in this event-loop iteration, a quorum of either the old or the
  // new configuration is enough. There is one exception: if the old configuration was joint and
  // uncommitted, entries up to its index need a majority of both of its voter sets.
  private func checkCommitDurability(
    _ node: SimulatedNode, _ old: ObservedNodeState, _ view: ObservedNodeState,
    under configurations: [MembershipAtLogIndex]
  ) throws(SimulationViolation) {
    func isDurable(_ index: LogIndex, under configuration: MembershipAtLogIndex) -> Bool {
      configuration.membership.voterSets.allSatisfy { voterSet in
        voterSet.count { self.node($0).hasDurable(index, for: node.id, in: view.term) }
          > voterSet.count / 2
      }
    }
    if let first = configurations.first, first.membership.isJoint, first.index > old.commit {
      let index = min(view.commit, first.index)
      guard isDurable(index, under: first) else {
        throw SimulationViolation(
          "\(node.id) commits \(index), which one half of two does not have")
      }
    }
    guard configurations.contains(where: { isDurable(view.commit, under: $0) }) else {
      throw SimulationViolation(
        "\(node.id) commits \(view.commit), which no majority has on its disks")
    }
  }

  /// Checks that the position just before the log's first entry and the position of the snapshot
  /// both refer to committed entries (Raft §7; pitfalls 24 and 32).
  func checkLogBase(_ replica: inout Replica, _ old: ObservedNodeState, _ view: ObservedNodeState)
    throws(SimulationViolation)
  {
    let id = replica.state.core.id
    if view.base != old.base, !oracle.isCommitted(view.base) {
      throw SimulationViolation(
        "log matching: the log of \(id) begins behind \(view.base), not chosen")
    }
    guard let snapshot = replica.state.core.snapshot, snapshot.position != old.snapshot else {
      return
    }
    guard oracle.isCommitted(snapshot.position) else {
      throw SimulationViolation(
        "\(id) has a snapshot of \(snapshot.position), which was never chosen")
    }
    guard snapshot.membership == oracle.membership(at: snapshot.position.index) else {
      throw SimulationViolation(
        "\(id): the snapshot \(snapshot.position) names another configuration")
    }
  }

  /// Checks that a node always uses the latest configuration in its log. A configuration takes
  /// effect as soon as it is appended, and loses effect if its entry is removed (Raft §6; pitfall
  /// 23).
  func checkConfiguration(
    _ replica: inout Replica, _ jobs: [StorageJob]
  ) throws(SimulationViolation) {
    let id = replica.state.core.id
    guard let index = replica.state.core.configurations.effectiveIndex else { return }
    for case .log(let write) in jobs {
      guard case .append(let entries) = write.change else { continue }
      for entry in entries where entry.isConfiguration && entry.index > index {
        guard !replica.state.core.log.holds(entry.position) else {
          throw SimulationViolation(
            "configuration: \(id) has \(entry.position) and does not follow it")
        }
      }
    }
    guard index > replica.state.core.snapshot?.position.index ?? .zero,
      index > replica.state.core.log.base.index, let process = node(id).process
    else { return }
    switch replica.state.core.log.slot(at: index) {
    case .entry(let entry)? where entry.isConfiguration: break
    case .onDisk?: break
    case .entry?, .faulty?, nil:
      if process.damagedSnapshots.contains(index) { return exempt(.configurationOfDamagedSnapshot) }
      throw SimulationViolation(
        "configuration: \(id) follows that of \(index), which is not in its log")
    }
  }
}

extension Membership {
  /// The voter sets that each need a majority: two during joint consensus, otherwise one.
  var voterSets: [[NodeID]] { outgoing.map { [voters, $0] } ?? [voters] }
}

extension SimulatedNode {
  func hasVoted(for candidate: NodeID, in term: Term) -> Bool {
    votes[term] == candidate || (id == candidate && hardState == HardState(term: term, vote: id))
  }

  /// Whether this node acknowledged `index` to the leader of `term`. For the leader itself, whether
  /// `index` is on its disk.
  func hasDurable(_ index: LogIndex, for leader: NodeID, in term: Term) -> Bool {
    guard id == leader else { return acknowledged[term].map { $0 >= index } ?? false }
    guard let process else { return false }
    return process.storage.durable.reaches(index)
      || index <= process.storage.snapshot?.index ?? .zero
  }
}

extension Entry {
  fileprivate var isConfiguration: Bool {
    switch payload {
    case .genesis, .membership: true
    case .termStart, .command, .address, .snapshotMark, .level: false
    }
  }
}
