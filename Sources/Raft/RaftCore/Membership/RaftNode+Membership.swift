internal import Determinism
internal import RaftTypes

// How the configuration changes (§6; dissertation §4): one step at a time, each committed before
// the next. The leader takes every following step by itself. A step that changes who decides waits
// for a `LivenessProbe`.
extension RaftNode {
  mutating func change(_ change: MembershipChange, _ ticket: Ticket) {
    do throws(MembershipRefusal) {
      guard isLeader else { throw .notLeader }
      guard mayReconfigure, let membership, !membership.isJoint,
        role.leadership?.pendingChange == nil
      else { throw .changeUnderWay }
      let next = try membership.stepping(by: change)
      guard needsProbe(next) else { return reconfigure(next, ticket) }
      let pending = PendingChange(next: next, ticket: ticket, probe: beginProbe())
      role.leadership?.pendingChange = pending
    } catch {
      effects.refusedChanges.append(RefusedChange(ticket: ticket, reason: error))
    }
  }

  /// No other configuration is appended while a change is pending, so it still follows the one in
  /// force.
  private mutating func advance(_ pending: PendingChange) {
    guard mayReconfigure else { return rejectPendingChange(.changeUnderWay) }
    if hasLiveQuorum(pending.next, by: pending.probe) {
      role.leadership?.pendingChange = nil
      reconfigure(pending.next, pending.ticket)
    } else if now >= pending.probe.deadline {
      let unavailable = unavailableVoters(of: pending.next, by: pending.probe)
      rejectPendingChange(.wouldLoseQuorum(unavailable: unavailable))
    }
  }

  mutating func rejectPendingChange(_ reason: MembershipRefusal) {
    guard let pending = role.leadership?.pendingChange else { return }
    role.leadership?.pendingChange = nil
    effects.refusedChanges.append(RefusedChange(ticket: pending.ticket, reason: reason))
  }

  /// A connection shows on which disk `peer` is now. Only a leader uses that, and only when the
  /// configuration names another disk. Refused connections are tried again, so it will hear of it
  /// again.
  mutating func meet(_ peer: NodeID, on disk: DiskIncarnation) {
    guard isLeader else { return }
    let isKnown = membership?.members[peer]?.incarnation == disk
    disks[peer] = isKnown ? nil : disk
  }

  /// Whether a configuration may be appended: the one in force is committed, and so is an entry of
  /// this term, without which two leaders could build different ones on the same parent (pitfall
  /// 22).
  private var mayReconfigure: Bool {
    guard case .leader(let leadership) = role, case .none = leadership.transfer,
      let index = configurations.effectiveIndex
    else { return false }
    return index <= commit && leadership.termStart <= commit
  }

  /// The next step of a change that is under way, whoever began it (pitfall 27).
  mutating func advanceMembership() {
    guard role.isTransitional || !disks.isEmpty else { return }
    if let pending = role.leadership?.pendingChange { return advance(pending) }
    guard mayReconfigure, let membership else { return }
    // A majority of the incoming voters has just committed the joint configuration.
    if membership.isJoint { return reconfigure(membership.leavingJoint) }
    for (peer, disk) in disks {
      if let next = membership.renewing(peer, on: disk) {
        if mayStep(to: next, for: peer) { reconfigure(next) }
        return
      }
      // The configuration has this disk now, or no such member: forget it, so that it does not
      // count as news later.
      disks[peer] = nil
    }
    for member in membership.prospects {
      // A learner that has caught up is not judged again while the probe for its promotion runs.
      let next =
        probe(for: member.id) == nil
        ? judge(member, in: membership) : membership.promoting(member.id)
      if let next, mayStep(to: next, for: member.id) { return reconfigure(next) }
    }
  }

  /// Whether an automatic step may be taken now. If not, it is tried again in a later step.
  private mutating func mayStep(to next: Membership, for member: NodeID) -> Bool {
    guard needsProbe(next) else { return true }
    if let probe = probe(for: member) { return hasLiveQuorum(next, by: probe) }
    let probe = beginProbe()
    role.leadership?.probes[member] = probe
    return false
  }

  private func probe(for member: NodeID) -> LivenessProbe? {
    role.leadership?.probes[member].flatMap { now < $0.deadline ? $0 : nil }
  }

  private mutating func judge(_ member: Member, in membership: Membership) -> Membership? {
    guard case .leader(let leadership) = role, let progress = leadership.progress[member.id]
    else { return nil }
    var catchUp =
      leadership.catchUps[member.id] ?? CatchUp(target: log.last.index, at: now)
    let verdict = catchUp.judge(progress, last: log.last.index, at: now, settings)
    role.leadership?.catchUps[member.id] = catchUp
    switch (verdict, member.prospect) {
    case (.underWay, _), (_, .none), (_, .leaving): return nil
    case (.caughtUp, .trial), (.caughtUp, .promotion): return membership.promoting(member.id)
    case (.hopeless, .trial): return membership.without(member.id)
    case (.hopeless, .promotion):
      role.leadership?.catchUps[member.id] = nil
      return nil
    }
  }

  private mutating func reconfigure(_ next: Membership, _ ticket: Ticket? = nil) {
    role.leadership?.probes = SortedMap()
    appendOwn(
      [Proposal(ticket: ticket ?? 0, payload: .membership(next))], logTime,
      announce: ticket != nil)
  }

  /// A leader that is no voter of a committed configuration steps down (dissertation §4.2.2). It
  /// tells the best follower to campaign at once.
  mutating func stepDownWhenRemoved() {
    guard case .leader(let leadership) = role, let index = configurations.effectiveIndex,
      index <= commit, membership?.isVoter(id) == false
    else { return }
    if let successor = bestSuccessor(leadership), let progress = leadership.progress[successor],
      progress.match == log.last.index
    {
      effects.relinquish = true
      send(.timeoutNow(TimeoutNow(lastLog: log.last)), to: successor)
    }
    follow(nil, in: term)
  }
}
