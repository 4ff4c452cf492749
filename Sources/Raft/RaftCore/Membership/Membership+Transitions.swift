internal import Determinism
internal import RaftTypes

// Pure functions that compute the next configuration (§6; dissertation §4.3). Every change of
// voters passes through a joint configuration, in which `outgoing` holds the previous voters.
extension Membership {
  /// Returns the first configuration to append for `change`. Some changes need further
  /// configurations to complete.
  func applying(by change: MembershipChange) throws(MembershipRejection) -> Membership {
    switch change {
    case .add(let member): return try adding(member.with(.trial(replacing: nil)))
    case .addLearner(let member): return try adding(member.with(.none))
    case .promote(let id):
      let member = try member(id)
      guard !isVoter(id) else { throw .alreadyVoter(id) }
      return updating(member.with(.promotion))
    case .demote(let id):
      let member = try member(id)
      guard isVoter(id) else { throw .notVoter(id) }
      return try removingVoter(member.with(.none))
    case .remove(let id):
      let member = try member(id)
      return isVoter(id) ? try removingVoter(member.with(.leaving)) : without(id)
    case .replace(let id, let member):
      _ = try self.member(id)
      guard isVoter(id) else { throw .notVoter(id) }
      return try adding(member.with(.trial(replacing: id)))
    case .move(let moves):
      var next = self
      for endpoints in moves { next = next.updating(try member(endpoints.id).at(endpoints)) }
      for endpoints in moves { try next.checkAddressesUnused(try next.member(endpoints.id)) }
      return next
    }
  }

  /// Promotes a learner that has caught up. The voter it replaces, if any, is removed when joint
  /// consensus ends.
  func promoting(_ id: NodeID) -> Membership {
    guard let member = members[id] else { return self }
    var next = members
    next[id] = member.with(.none)
    var incoming = voters + [id]
    if case .trial(let replaced?) = member.prospect, let old = members[replaced] {
      incoming.removeAll { $0 == replaced }
      next[replaced] = isVoter(replaced) ? old.with(.leaving) : nil
    }
    return Membership(members: next, voters: incoming, outgoing: voters)
  }

  /// Returns the next configuration for a member that came back with a new disk and so lost its
  /// votes and log (pitfall 3). One configuration change demotes the member to learner, and a later
  /// one registers its new disk. Returns nil if no change is needed or possible.
  func replacingDisk(_ id: NodeID, on disk: DiskIncarnation) -> Membership? {
    guard let member = members[id], member.incarnation != disk else { return nil }
    return isVoter(id) ? try? removingVoter(member.with(.promotion)) : updating(member.on(disk))
  }

  /// The configuration that ends joint consensus: only the incoming voters vote, and leaving
  /// members are removed.
  var leavingJoint: Membership {
    let staying = members.filter { $0.1.prospect != .leaving }
    return Membership(members: SortedMap(staying), voters: voters)
  }

  func without(_ id: NodeID) -> Membership {
    Membership(members: SortedMap(members.filter { $0.0 != id }), voters: voters)
  }

  /// Learners that await promotion.
  var pendingVoters: [Member] {
    members.values.filter { member in
      switch member.prospect {
      case .none, .leaving: false
      case .trial, .promotion: !isVoter(member.id)
      }
    }
  }

  private func member(_ id: NodeID) throws(MembershipRejection) -> Member {
    guard let member = members[id] else { throw .notMember(id) }
    return member
  }

  private func adding(_ member: Member) throws(MembershipRejection) -> Membership {
    guard members[member.id] == nil else { throw .alreadyMember(member.id) }
    guard members.count < Membership.maxMembers else { throw .tooManyMembers }
    try checkAddressesUnused(member)
    return updating(member)
  }

  private func checkAddressesUnused(_ member: Member) throws(MembershipRejection) {
    let taken = members.values.first { known in
      known.id != member.id
        && (known.peerAddress == member.peerAddress || known.clientAddress == member.clientAddress)
    }
    if let taken { throw .addressTaken(by: taken.id) }
  }

  private func updating(_ member: Member) -> Membership {
    var next = members
    next[member.id] = member
    return Membership(members: next, voters: voters)
  }

  private func removingVoter(_ member: Member) throws(MembershipRejection) -> Membership {
    guard voters.count > 1 else { throw .lastVoter(member.id) }
    var next = members
    next[member.id] = member
    return Membership(
      members: next, voters: voters.filter { $0 != member.id }, outgoing: voters)
  }
}
