internal import Determinism
internal import RaftTypes

// How a vote is granted (§5.2, §5.4.1, §9.6).
extension RaftNode {
  /// Whether a leader is known to be active, in which case this node grants no votes. On a
  /// follower, this requires recent leader contact over an unbroken connection. On the leader, a
  /// quorum must have acknowledged a heartbeat sent within the minimum election timeout.
  var hasActiveLeader: Bool {
    switch role {
    case .leader(let leadership):
      now < leadership.rounds.confirmedSentAt + settings.minElectionTimeout
    case .follower(let follower):
      follower.leader != nil && !follower.lostLeaderConnection
        && now < leaderContact + settings.minElectionTimeout
    case .preCandidate, .candidate: false
    }
  }

  /// Whether to drop a vote request without adopting its higher term.
  func shouldIgnore(voteRequest request: VoteRequest) -> Bool {
    now < earliestVoteTime || ((hasActiveLeader || hasVotePromise) && !request.isTransfer)
  }

  mutating func handlePreVote(_ request: VoteRequest, from candidate: NodeID) {
    // Ignore pre-votes while other voters may still be syncing their votes, because a new election
    // would depose the winner. If the sender has an entry of this term, that election is over.
    let awaitsVoters = now < ignoresPreVotesUntil && request.lastLog.term < term
    guard !isSavingHardState, !awaitsVoters else { return }
    let granted =
      mayVote && now >= earliestVoteTime && !hasActiveLeader && !hasVotePromise
      && request.candidacy > term
      && isUpToDate(request.lastLog)
    send(.preVoteReply(reply(to: request, granted: granted)), to: candidate)
    if granted { yieldStartupElection(to: candidate) }
  }

  mutating func handleVote(_ request: VoteRequest, from candidate: NodeID) {
    let canCastVote = ballot.vote == nil && leader == nil
    let granted =
      mayVote && now >= earliestVoteTime && (!hasVotePromise || request.isTransfer)
      && request.candidacy == term
      && (canCastVote || ballot.vote == candidate) && isUpToDate(request.lastLog)
    if granted {
      if ballot.vote == nil { setHardState(term, vote: candidate) }
      if case .follower = role {
        let deadline = nextElectionDeadline()
        role.follower?.deadline = deadline
      } else {
        // Granting a vote ends this node's own pre-vote campaign, which is non-binding.
        becomeFollower(nil, in: term)
      }
    }
    send(.voteReply(reply(to: request, granted: granted)), to: candidate)
  }

  /// Whether a log ending at `last` is at least as up to date as this node's and covers every entry
  /// known to be committed (§5.4.1).
  private func isUpToDate(_ last: LogPosition) -> Bool {
    last >= log.last && last.index >= knownCommit && last >= lostEnd
  }

  func reply(to request: VoteRequest, granted: Bool) -> VoteReply {
    let silence = isLeader ? TimeSpan.zero : now.since(leaderContact)
    var reply = VoteReply(candidacy: request.candidacy, granted: granted, leaderSilence: silence)
    reply.hasKnownLeader = reportsKnownLeader
    return reply
  }
}
