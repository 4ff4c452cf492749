internal import ClientProtocol
internal import Determinism
internal import Faults
internal import RaftTypes
internal import Replica
internal import SimulatedStorage

// Simulates operators who change the membership at arbitrary times.
extension SimulatedCluster {
  /// Sends a membership change to the leader, or to a random node if there is none. Returns false
  /// if no change applies or the target is unavailable.
  func injectMembershipChange(_ kind: MembershipChangeKind) -> Bool {
    guard let membership, let change = change(kind, membership) else { return false }
    let target = leader ?? nodes.pick(&diskRandom)
    guard target.pausedUntil == nil, target.isUp else { return false }
    requestChange(change, of: target)
    return true
  }

  func requestChange(_ change: MembershipChange, of target: SimulatedNode) {
    note("!!", "asks \(target.id): \(change)")
    let request = OperatorMembershipRequest(change, number: membershipRequests.count, at: now)
    membershipRequests.append(request)
    let call = ClientCall(
      .changeMembership(change), timeoutMilliseconds: OperatorMembershipRequest.timeout,
      caller: trustedCaller)
    enqueue(.call(call, tag: request.tag), to: target)
  }

  /// Records a status response, or the rejection of a membership change.
  func handleOperatorResponse(_ response: OutboundClientReply) {
    if case .status(let status) = response.reply.body { lastStatus = status }
    guard case .failed(let error) = response.reply.body, error.outcome == .notApplied,
      let index = membershipRequests.firstIndex(where: { $0.tag == response.tag })
    else { return }
    membershipRequests[index].markRejected(at: now)
  }

  /// Whether this member may soon be removed, because an operator requested it or its replacement
  /// is catching up.
  func mayLeave(_ id: NodeID) -> Bool {
    membershipRequests.contains { $0.removedVoter == id && now < $0.until }
      || possibleMemberships().contains { $0.isReplacing(id) }
  }

  private func change(_ kind: MembershipChangeKind, _ membership: Membership) -> MembershipChange? {
    let nonMembers = nodes.filter { membership.members[$0.id] == nil }
    // A new voter may be needed for every quorum, and no cluster survives the loss of such a disk.
    func isHonest(_ node: SimulatedNode) -> Bool {
      !node.disk.ignoresSyncs && !node.disk.hasIgnoredSync
    }
    switch kind {
    case .addVoter: return pick(nonMembers).flatMap { isHonest($0) ? .add(member($0)) : nil }
    case .addLearner: return pick(nonMembers).map { .addLearner(member($0)) }
    case .promote:
      return pick(membership.learners).flatMap { isHonest(node($0)) ? .promote($0) : nil }
    case .move:
      // Some members get new addresses but keep their IDs.
      return .move(
        membership.members.keys.filter { _ in diskRandom.chance(1, in: 2) }.map {
          MemberEndpoints(
            id: $0, peerAddress: "\($0):\(membershipRequests.count + 10)", clientAddress: "\($0):2")
        })
    // An operator does not remove a node while any disk is unreliable.
    case .demote, .remove, .replace:
      guard membership.voters.count > 1, !nodes.contains(where: hasUnreliableDisk),
        let victim = pick(Array(membership.members.keys))
      else { return nil }
      if kind == .remove { return .remove(victim) }
      guard membership.isVoter(victim) else { return nil }
      if kind == .demote { return .demote(victim) }
      return pick(nonMembers).map { .replace(victim, with: member($0)) }
    }
  }

  private func pick<Element>(_ elements: [Element]) -> Element? {
    elements.isEmpty ? nil : elements.pick(&diskRandom)
  }

  func member(_ node: SimulatedNode) -> Member {
    Member(
      id: node.id, incarnation: node.incarnation, peerAddress: "\(node.id):1",
      clientAddress: "\(node.id):2")
  }
}

extension Membership {
  fileprivate func isReplacing(_ id: NodeID) -> Bool {
    members.values.contains { $0.prospect == .trial(replacing: id) }
  }
}
