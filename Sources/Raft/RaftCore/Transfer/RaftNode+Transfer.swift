package import Determinism
package import RaftTypes

// Leadership transfer (§3.10).
extension RaftNode {
  mutating func beginTransfer(to wanted: NodeID?) {
    guard case .leader(let leadership) = role else {
      effects.transfer = .notLeader
      return
    }
    guard case .none = leadership.transfer else { return }
    guard wanted != id else { return transferToSelf() }
    guard let target = wanted ?? bestSuccessor(leadership), target != id,
      membership?.isVoter(target) == true
    else {
      effects.transfer = .abandoned
      return
    }
    let deadline = now + catchUpTimeout
    role.leadership?.transfer = .catchingUp(to: target, deadline: deadline, parked: [])
  }

  /// How long the target of a leadership transfer may take to catch up with this leader's log.
  package var catchUpTimeout: TimeSpan { settings.minElectionTimeout + syncAllowance }

  /// Extra time for the target's two disk syncs in each stage of a transfer. It is based on the
  /// current commit latency, so a transfer times out only if the target is slower than the quorum.
  private var syncAllowance: TimeSpan { min(commitLatency, Limits.maxExpectedSyncTime) * 2 }

  /// Whether this leader may start a new term by transferring leadership to itself: it has
  /// committed an entry in its term, and no transfer is in progress.
  public var isAtRest: Bool {
    guard case .leader(let leadership) = role, case .none = leadership.transfer else {
      return false
    }
    return mayCampaign && commit >= leadership.termStart
  }

  /// Starts a new term with this node as the candidate. A leader that has released its lease can
  /// regain it only in a new term.
  private mutating func transferToSelf() {
    guard isAtRest else {
      effects.transfer = .abandoned
      return
    }
    campaign(isTransfer: true)
  }

  /// Whether a voter that is fit to lead could take over from this leader.
  public var hasFitSuccessor: Bool { availableSuccessor?.isFit == true }

  /// Whether the best voter that could take over is only a fallback (`isFallback`).
  package var hasFallbackSuccessor: Bool { availableSuccessor?.isFallback == true }

  private var availableSuccessor: Progress? {
    guard case .leader(let leadership) = role, case .none = leadership.transfer,
      commit >= leadership.termStart, let best = bestSuccessor(leadership)
    else { return nil }
    return leadership.progress[best]
  }

  /// The voter that a transfer without a target would choose now.
  package var successor: NodeID? { role.leadership.flatMap { bestSuccessor($0) } }

  /// The best successor among the voters that are fit to lead and have passed `probe`.
  package func fitSuccessor(passing probe: LivenessProbe) -> NodeID? {
    guard case .leader(let leadership) = role else { return nil }
    return bestSuccessor(leadership) {
      leadership.progress[$0]?.isFit == true && hasPassed($0, probe)
    }
  }

  /// Picks a successor among the recently active voters. It prefers voters that report being fit to
  /// lead (`isFit`), then fallbacks, then those that are not `avoided`, then the longest log, then
  /// the lowest ID.
  func bestSuccessor(
    _ leadership: CopyOnWriteBox<LeaderState>, where isCandidate: (NodeID) -> Bool = { _ in true }
  ) -> NodeID? {
    var best: (id: NodeID, rank: Int, match: LogIndex)?
    for (peer, progress) in leadership.progress where membership?.isVoter(peer) == true {
      // A voter on a new disk cannot campaign until the configuration has that disk.
      guard let contact = progress.contact, now < contact + settings.minElectionTimeout,
        changedDisks[peer] == nil, isCandidate(peer)
      else { continue }
      let rank =
        (progress.isFit ? 4 : progress.isFallback ? 2 : 0) + (avoided.contains(peer) ? 0 : 1)
      if let best, (best.rank, best.match) >= (rank, progress.match) { continue }
      best = (peer, rank, progress.match)
    }
    return best?.id
  }

  /// Advances a leadership transfer. Once the target has caught up, the leader releases its lease
  /// and commits an entry that records this, so that the target need not wait for the lease to
  /// expire. Only then does the leader send TimeoutNow.
  mutating func advanceTransfer() {
    guard case .leader(let leadership) = role else { return }
    switch leadership.transfer {
    case .none, .handedOver: break
    case .catchingUp(let target, _, let parked):
      guard leadership.progress[target]?.match == log.last.index, commit >= leadership.termStart
      else { return }
      effects.relinquish = true
      leaseFrom = nil
      guard let releaseNotice else { return handOver(to: target, parked) }
      self.releaseNotice = nil
      let deadline = now + catchUpTimeout
      role.leadership?.transfer = .releasingAddress(to: target, deadline: deadline, parked: parked)
      appendAsLeader(
        [Proposal(ticket: 0, payload: .address(releaseNotice))], logTime, announce: false)
    case .releasingAddress(let target, _, let parked):
      guard leadership.progress[target]?.match == log.last.index, commit == log.last.index
      else { return }
      handOver(to: target, parked)
    }
  }

  private mutating func handOver(to target: NodeID, _ parked: [Proposal]) {
    let deadline = now + settings.maxElectionTimeout + syncAllowance
    role.leadership?.transfer = .handedOver(to: target, deadline: deadline, parked: parked)
    send(.timeoutNow(TimeoutNow(lastLog: log.last)), to: target)
  }

  mutating func transferTimedOut() {
    guard case .leader(let leadership) = role else { return }
    switch leadership.transfer {
    case .none: break
    case .catchingUp(_, _, let parked):
      role.leadership?.transfer = .none
      effects.transfer = .abandoned
      appendAsLeader(parked, logTime, announce: true)
    case .releasingAddress(let target, _, _), .handedOver(let target, _, _):
      // The target may still act on a delayed TimeoutNow, so this node must not resume leading in
      // the same term. Start a new election or step down (pitfall 66).
      if mayCampaign { campaign(isTransfer: true) } else { becomeFollower(nil, in: term) }
      effects.transfer = .unanswered(by: target)
    }
  }

  /// Whether proposals are appended immediately: this node is the leader and no transfer is in
  /// progress.
  public var takesProposals: Bool {
    if case .some(.none) = role.leadership?.transfer { true } else { false }
  }

  /// Queues proposals until the leadership transfer ends.
  mutating func park(_ proposals: [Proposal]) {
    guard case .leader(let leadership) = role else { return }
    switch leadership.transfer {
    case .none: break
    case .catchingUp(let target, let deadline, let parked):
      guard hasRoom(parked, proposals) else { return }
      role.leadership?.transfer = .catchingUp(
        to: target, deadline: deadline, parked: parked + proposals)
    case .releasingAddress(let target, let deadline, let parked):
      guard hasRoom(parked, proposals) else { return }
      role.leadership?.transfer = .releasingAddress(
        to: target, deadline: deadline, parked: parked + proposals)
    case .handedOver(let target, let deadline, let parked):
      guard hasRoom(parked, proposals) else { return }
      role.leadership?.transfer = .handedOver(
        to: target, deadline: deadline, parked: parked + proposals)
    }
  }

  private mutating func hasRoom(_ parked: [Proposal], _ more: [Proposal]) -> Bool {
    if parked.count + more.count <= settings.limits.parkedProposals { return true }
    reject(more, .overloaded)
    return false
  }

  /// Campaigns immediately at the leader's request, bypassing pre-vote and leader stickiness.
  mutating func handleTimeoutNow(_ request: TimeoutNow, from leader: NodeID) {
    guard case .follower(let follower) = role, follower.leader ?? leader == leader, mayCampaign,
      log.holds(request.lastLog)
    else { return }
    campaign(isTransfer: true)
  }
}
