internal import Determinism
internal import RaftTypes

// The steps from one configuration to the next (§6; dissertation §4.3), as pure functions. A step
// that changes the voters passes through a joint configuration, whose outgoing half has the voters
// as they were.
extension Membership {
  /// The first configuration for what an operator asks for.
  func stepping(by change: MembershipChange) throws(MembershipRefusal) -> Membership {
    switch change {
    case .add(let member): return try admitting(member.with(.trial(replacing: nil)))
    case .addLearner(let member): return try admitting(member.with(.none))
    case .promote(let id):
      let member = try member(id)
      guard !isVoter(id) else { throw .alreadyVoter(id) }
      return listing(member.with(.promotion))
    case .demote(let id):
      let member = try member(id)
      guard isVoter(id) else { throw .notVoter(id) }
      return try dismissing(member.with(.none))
    case .remove(let id):
      let member = try member(id)
      return isVoter(id) ? try dismissing(member.with(.leaving)) : without(id)
    case .replace(let id, let member):
      _ = try self.member(id)
      guard isVoter(id) else { throw .notVoter(id) }
      return try admitting(member.with(.trial(replacing: id)))
    case .move(let places):
      var next = self
      for place in places { next = next.listing(try member(place.id).at(place)) }
      for place in places { try next.refuseTaken(try next.member(place.id)) }
      return next
    }
  }

  /// A learner that has caught up becomes a voter, and whom it replaces leaves with the outgoing
  /// half.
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

  /// `id` was met on another disk, which does not know what the old one promised. So it stops being
  /// a voter, and then the new disk is a learner's (pitfall 3). Nil when there is nothing to do, or
  /// nothing that can be done.
  func renewing(_ id: NodeID, on disk: DiskIncarnation) -> Membership? {
    guard let member = members[id], member.incarnation != disk else { return nil }
    return isVoter(id) ? try? dismissing(member.with(.promotion)) : listing(member.on(disk))
  }

  /// The joint configuration without its outgoing half.
  var leavingJoint: Membership {
    let staying = members.filter { $0.1.prospect != .leaving }
    return Membership(members: SortedMap(staying), voters: voters)
  }

  func without(_ id: NodeID) -> Membership {
    Membership(members: SortedMap(members.filter { $0.0 != id }), voters: voters)
  }

  /// Members who are on their way to becoming voters.
  var prospects: [Member] {
    members.values.filter { member in
      switch member.prospect {
      case .none, .leaving: false
      case .trial, .promotion: !isVoter(member.id)
      }
    }
  }

  private func member(_ id: NodeID) throws(MembershipRefusal) -> Member {
    guard let member = members[id] else { throw .notMember(id) }
    return member
  }

  private func admitting(_ member: Member) throws(MembershipRefusal) -> Membership {
    guard members[member.id] == nil else { throw .alreadyMember(member.id) }
    guard members.count < Membership.most else { throw .tooManyMembers }
    try refuseTaken(member)
    return listing(member)
  }

  private func refuseTaken(_ member: Member) throws(MembershipRefusal) {
    let taken = members.values.first { known in
      known.id != member.id
        && (known.peerAddress == member.peerAddress || known.clientAddress == member.clientAddress)
    }
    if let taken { throw .addressTaken(by: taken.id) }
  }

  private func listing(_ member: Member) -> Membership {
    var next = members
    next[member.id] = member
    return Membership(members: next, voters: voters)
  }

  private func dismissing(_ member: Member) throws(MembershipRefusal) -> Membership {
    guard voters.count > 1 else { throw .lastVoter(member.id) }
    var next = members
    next[member.id] = member
    return Membership(
      members: next, voters: voters.filter { $0 != member.id }, outgoing: voters)
  }
}
