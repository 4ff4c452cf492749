internal import Determinism
internal import RaftTypes

// Membership changes (§6; dissertation §4). One change may need several successive configurations.
// The leader appends each one automatically once the previous one is committed. A configuration
// that changes the voters must first pass a `LivenessProbe`.
extension RaftNode {
  mutating func change(_ change: MembershipChange, _ requestID: RequestID) {
    do throws(MembershipRejection) {
      guard isLeader else { throw .notLeader }
      guard mayReconfigure, let membership, !membership.isJoint,
        role.leadership?.pendingChange == nil
      else { throw .changeUnderWay }
      let next = try membership.applying(by: change)
      guard needsProbe(next) else { return reconfigure(next, requestID) }
      // Avoid a deadlock: this change would wait for the pending leadership transfer, which itself
      // waits for in-flight requests such as this one.
      guard successorBeforeRemoval == nil else { throw .changeUnderWay }
      role.leadership?.ownRemoval = .notRequested
      let pending = PendingMembershipChange(next: next, requestID: requestID, probe: beginProbe())
      role.leadership?.pendingChange = pending
    } catch {
      effects.rejectedChanges.append(RejectedMembershipChange(ticket: requestID, reason: error))
    }
  }

  /// Appends the pending change once its liveness probe passes, or rejects it when the probe
  /// expires. No other configuration is appended in the meantime, so `pending.next` cannot be
  /// stale.
  private mutating func advance(_ pending: PendingMembershipChange) {
    guard successorBeforeRemoval == nil else { return }
    guard mayReconfigure else { return rejectPendingChange(.changeUnderWay) }
    if hasLiveQuorum(pending.next, by: pending.probe) {
      guard !deferOwnRemoval(by: pending.next) else { return }
      role.leadership?.pendingChange = nil
      reconfigure(pending.next, pending.requestID)
    } else if now >= pending.probe.deadline {
      let unavailable = unavailableVoters(of: pending.next, by: pending.probe)
      rejectPendingChange(.wouldLoseQuorum(unavailable: unavailable))
    }
  }

  mutating func rejectPendingChange(_ reason: MembershipRejection) {
    guard let pending = role.leadership?.pendingChange else { return }
    role.leadership?.pendingChange = nil
    effects.rejectedChanges.append(
      RejectedMembershipChange(ticket: pending.requestID, reason: reason))
  }

  /// Records the disk ID (incarnation) from a peer's handshake if it differs from the one in the
  /// configuration. Only the leader records it. A future leader also learns of the new disk,
  /// because the peer keeps retrying its rejected connections.
  mutating func recordPeerDisk(_ peer: NodeID, on disk: DiskIncarnation) {
    guard isLeader else { return }
    let isKnown = membership?.members[peer]?.incarnation == disk
    changedDisks[peer] = isKnown ? nil : disk
  }

  /// Whether a new configuration may be appended. The current configuration and an entry of this
  /// term must both be committed. Otherwise two leaders could derive conflicting configurations
  /// from the same predecessor (pitfall 22).
  private var mayReconfigure: Bool {
    guard case .leader(let leadership) = role, case .none = leadership.transfer,
      let index = configurations.effectiveIndex
    else { return false }
    return index <= commit && leadership.termStart <= commit
  }

  /// Takes the next step of a membership change, even if an earlier leader started it (pitfall 27).
  mutating func advanceMembership() {
    guard role.isTransitional || !changedDisks.isEmpty else { return }
    if let pending = role.leadership?.pendingChange { return advance(pending) }
    guard mayReconfigure, let membership else { return }
    // Leaving joint consensus needs no liveness probe, because a majority of the incoming voters
    // has just committed the joint configuration.
    if membership.isJoint { return reconfigure(membership.leavingJoint) }
    for (peer, disk) in changedDisks {
      if let next = membership.replacingDisk(peer, on: disk) {
        if mayAppendConfiguration(to: next, for: peer) { reconfigure(next) }
        return
      }
      // The peer's new disk is now in the configuration, or the peer is no longer a member. Remove
      // its `changedDisks` entry, so that it cannot trigger a membership change later.
      changedDisks[peer] = nil
    }
    for member in membership.pendingVoters {
      // If a liveness probe for this learner's promotion is already running, the learner has caught
      // up, so do not evaluate its progress again.
      let next =
        probe(for: member.id) == nil
        ? evaluateCatchUp(member, in: membership) : membership.promoting(member.id)
      if let next, mayAppendConfiguration(to: next, for: member.id) { return reconfigure(next) }
    }
  }

  /// Returns whether the leader may now append `next`, a configuration that continues a membership
  /// change automatically. If a liveness probe must pass first, this starts the probe, and the
  /// caller tries again later.
  private mutating func mayAppendConfiguration(to next: Membership, for member: NodeID) -> Bool {
    guard needsProbe(next) else { return true }
    if let probe = probe(for: member) {
      return hasLiveQuorum(next, by: probe) && !deferOwnRemoval(by: next)
    }
    let probe = beginProbe()
    role.leadership?.probes[member] = probe
    return false
  }

  private func probe(for member: NodeID) -> LivenessProbe? {
    role.leadership?.probes[member].flatMap { now < $0.deadline ? $0 : nil }
  }

  private mutating func evaluateCatchUp(_ member: Member, in membership: Membership) -> Membership?
  {
    guard case .leader(let leadership) = role, let progress = leadership.progress[member.id]
    else { return nil }
    var catchUp =
      leadership.catchUps[member.id] ?? LearnerCatchUpTracker(target: log.last.index, at: now)
    let status = catchUp.evaluate(progress, last: log.last.index, at: now, settings)
    role.leadership?.catchUps[member.id] = catchUp
    switch (status, member.prospect) {
    case (.inProgress, _), (_, .none), (_, .leaving): return nil
    case (.caughtUp, .trial), (.caughtUp, .promotion): return membership.promoting(member.id)
    case (.failed, .trial): return membership.without(member.id)
    case (.failed, .promotion):
      role.leadership?.catchUps[member.id] = nil
      return nil
    }
  }

  private mutating func reconfigure(_ next: Membership, _ requestID: RequestID? = nil) {
    role.leadership?.probes = SortedMap()
    if role.leadership?.ownRemoval == .permitted { role.leadership?.ownRemoval = .notRequested }
    appendAsLeader(
      [Proposal(ticket: requestID ?? 0, payload: .membership(next))], logTime,
      announce: requestID != nil)
  }

  /// Steps down once a configuration in which this leader is not a voter is committed (dissertation
  /// §4.2.2). Sends TimeoutNow to the best successor if that follower is up to date.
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
    becomeFollower(nil, in: term)
  }
}
