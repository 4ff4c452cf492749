internal import Determinism
internal import Faults
internal import RaftCore
internal import RaftTypes
internal import Replica

/// A cluster membership and the index of its log entry.
struct MembershipAtLogIndex {
  let index: LogIndex
  let membership: Membership
}

extension MembershipAtLogIndex {
  /// The process's effective configuration, or nil if it has none.
  init?(_ process: NodeProcess) { self.init(process.replica.state.core) }

  init?(_ core: RaftNode) {
    guard let membership = core.membership, let index = core.configurations.effectiveIndex else {
      return nil
    }
    self.membership = membership
    self.index = index
  }
}

// Quorum calculations that use the simulator's global view of all nodes.
extension SimulatedCluster {
  /// Returns every configuration that may be in effect. These are the latest committed
  /// configuration and any uncommitted ones that could still be committed, whether they are on
  /// running or crashed nodes.
  func possibleMemberships() -> [Membership] {
    let found = nodes.compactMap {
      $0.process.flatMap(MembershipAtLogIndex.init) ?? $0.lastConfiguration
    }
    // Before the first commit, all nodes have the initial configuration.
    guard let committed = oracle.configuration else { return found.prefix(1).map(\.membership) }
    var memberships = [committed.membership]
    for candidate in found
    where oracle.mayCommit(candidate) && !memberships.contains(candidate.membership) {
      memberships.append(candidate.membership)
    }
    return memberships
  }

  /// The leader's membership or, without a leader, that of the most up-to-date log.
  var membership: Membership? {
    (leader ?? nodes.filter(\.isUp).max { $0.logEnd < $1.logEnd })?.process?.replica.state.core
      .membership
  }

  /// A one-line summary of a node's state, for failure reports.
  func describe(_ node: SimulatedNode) -> String {
    guard let process = node.process else {
      let diskStatus = hasUnreliableDisk(node) ? "suspect" : "sound"
      return "\(node.id) is down, disk \(node.incarnation) is \(diskStatus)"
    }
    let view = process.view
    let core = process.replica.state.core
    let leader = core.leader.map { "\($0)" } ?? "nobody"
    let members = core.membership.map { "\($0.voters) from \($0.outgoing ?? [])" } ?? "unknown"
    return "\(node.id) disk \(node.incarnation), \(core.ballot), leader \(leader), "
      + "log \(core.log.base)...\(view.last), lost \(core.log.faulty), commit \(view.commit), "
      + "applied \(view.applied), voters \(members)"
  }

  /// Lists the voters and disk incarnations of each configuration, for failure reports.
  func describeVoters(_ memberships: [Membership]) -> String {
    memberships.map { membership in
      let voterSets = [membership.voters] + (membership.outgoing.map { [$0] } ?? [])
      return voterSets.map { voterSet in
        voterSet.map { "\($0)\(membership.members[$0].map { "/\($0.incarnation)" } ?? "")" }
          .joined(separator: " ")
      }.joined(separator: " | ")
    }.joined(separator: ", ")
  }

  /// A random subset of `candidates` that is a quorum in every possible configuration, or nil if
  /// none exists.
  func randomQuorum(from candidates: [SimulatedNode], isMinimal: Bool = false) -> [SimulatedNode]? {
    let memberships = possibleMemberships()
    let order = candidates.shuffled(&diskRandom)
    guard !order.isEmpty else { return nil }
    var size = isMinimal ? 1 : 1 + Int(diskRandom.below(UInt64(order.count)))
    while size <= order.count {
      let chosen = order.prefix(size).sorted { $0.nodeIndex < $1.nodeIndex }
      if memberships.allSatisfy({ isQuorum(chosen, of: $0) }) { return chosen }
      size += 1
    }
    return nil
  }

  func isQuorum(_ chosen: [SimulatedNode], of membership: Membership) -> Bool {
    [membership.voters, membership.outgoing ?? membership.voters].allSatisfy { voterSet in
      chosen.count { voterSet.contains($0.id) && trusts(membership, $0) } > voterSet.count / 2
    }
  }

  /// Whether one of these nodes is the leader or could win an election. There are four special
  /// cases:
  /// - A torn log record with an intact header counts as corrupt. The node keeps that log position,
  ///   cannot lead, and rejects candidates with shorter logs. Only other nodes can determine
  ///   whether the record was acknowledged, so while they are down, the cluster is safe but
  ///   unavailable.
  /// - A node that has lost its only configuration entry cannot vote until a peer supplies a copy.
  /// - A node that has lost its state machine cannot campaign until a peer supplies a copy.
  /// - A leader that is shutting down counts only if it could be elected again.
  func canElect(_ quorum: [SimulatedNode]) -> Bool {
    quorum.contains { candidate in
      guard let process = candidate.process else { return false }
      if process.view.isLeader, !process.replica.isLeaving { return true }
      guard !process.view.hasCorruptEntries, process.view.isStateValid,
        let membership = process.replica.state.core.membership,
        membership.isVoter(candidate.id), trusts(membership, candidate)
      else { return false }
      let voters = quorum.filter { voter in
        guard let other = voter.process else { return false }
        return other.view.last <= process.view.last && other.replica.state.core.membership != nil
      }
      return isQuorum(voters, of: membership)
    }
  }
}
