public import Determinism
internal import RaftTypes

// The core has no clock. It publishes its next deadline and receives the current time with each
// input.
extension RaftNode {
  /// The time by which the caller must pass `.timePassed` to `step`.
  public var nextDeadline: Instant {
    switch role {
    case .follower(let follower):
      let oldest = follower.forwardedReads.values.first
      let readDeadline = oldest.map { $0.since + settings.minElectionTimeout } ?? .distantFuture
      let isWaiting = mayCampaign || wantsRepair || follower.leader != nil
      return min(readDeadline, isWaiting ? follower.deadline : .distantFuture)
    case .preCandidate(let campaign), .candidate(let campaign):
      // The election timer starts only once the vote is durable. Return a finite time until then,
      // because callers may advance their clock to this deadline.
      return campaign.deadline == .distantFuture
        ? now + Limits.commitStallTimeout : campaign.deadline
    case .leader(let leadership):
      return min(leadership.heartbeatDue(settings), leadership.transfer.deadline)
    }
  }

  mutating func handleDeadlines() {
    switch role {
    case .follower(let follower):
      expireForwardedReads(follower)
      if now >= follower.deadline {
        if mayCampaign {
          startPreVote()
        } else if wantsRepair {
          startRepair()
        } else {
          forgetLeader()
        }
      }
    case .preCandidate(let campaign), .candidate(let campaign):
      if now >= campaign.deadline { startPreVote() }
    case .leader(let leadership):
      if now >= leadership.transfer.deadline { transferTimedOut() }
      if isLeader, now >= leadership.checkedAt + settings.heartbeat { checkQuorum() }
      if isLeader, now >= leadership.heartbeatDue(settings) {
        checkConflictTimeout(leadership)
        beginRound()
      }
    }
  }

  /// Steps down if no quorum has responded within the maximum election timeout, because another
  /// leader may exist and this node's clients would wait indefinitely (§6.2). The check is timed
  /// separately from heartbeats, so that heartbeats triggered by reads cannot postpone it.
  private mutating func checkQuorum() {
    guard case .leader(let leadership) = role, let membership else { return }
    let contact = Quorum.reached(in: membership) { voter in
      if voter == id { return now }
      return leadership.progress[voter]?.contact ?? leadership.since
    }
    role.leadership?.checkedAt = now
    updateLagThreshold()
    if now >= contact + settings.maxElectionTimeout { becomeFollower(nil, in: term) }
    checkCommitProgress()
  }

  /// Clears the known leader after a timeout on a node that cannot campaign, such as a learner.
  private mutating func forgetLeader() {
    guard role.follower?.leader != nil else { return }
    becomeFollower(nil, in: term)
  }
}

extension CopyOnWriteBox<LeaderState> {
  func heartbeatDue(_ settings: Settings) -> Instant {
    (self.rounds.newestSentAt ?? self.since) + settings.heartbeat
  }
}

extension LeadershipTransferState {
  var deadline: Instant {
    switch self {
    case .none: .distantFuture
    case .catchingUp(_, let deadline, _), .releasingAddress(_, let deadline, _),
      .handedOver(_, let deadline, _):
      deadline
    }
  }
}
