internal import Determinism
internal import RaftTypes

// How a vote is granted (§5.2, §5.4.1, §9.6).
extension RaftNode {
  /// Whether a leader is known to be at work; then nobody else gets a vote. A follower hears the
  /// leader, unless its connection broke. A leader counts from when it asked for the latest answers
  /// of a quorum.
  var leaderIsAtWork: Bool {
    switch role {
    case .leader(let leadership):
      now < leadership.rounds.confirmedSentAt + settings.electionLeast
    case .follower(let follower):
      follower.leader != nil && !follower.isForsaken
        && now < leaderContact + settings.electionLeast
    case .preCandidate, .candidate: false
    }
  }

  /// Whether to ignore a request for a vote, its term included.
  func isDeaf(to request: VoteRequest) -> Bool {
    now < votesFrom || ((leaderIsAtWork || isLoyal) && !request.isTransfer)
  }

  mutating func answerPreVote(_ request: VoteRequest, from candidate: NodeID) {
    let granted =
      mayVote && now >= votesFrom && !leaderIsAtWork && !isLoyal && request.candidacy > term
      && isComplete(request.lastLog)
    send(.preVoteReply(reply(to: request, granted: granted)), to: candidate)
    if granted { yieldStart(to: candidate) }
  }

  mutating func answerVote(_ request: VoteRequest, from candidate: NodeID) {
    let isFree = ballot.vote == nil && leader == nil
    let granted =
      mayVote && now >= votesFrom && (!isLoyal || request.isTransfer)
      && request.candidacy == term
      && (isFree || ballot.vote == candidate) && isComplete(request.lastLog)
    if granted {
      if ballot.vote == nil { promise(term, vote: candidate) }
      if case .follower = role {
        let deadline = patience()
        role.follower?.deadline = deadline
      } else {
        // A pre-vote binds nobody; a node that grants one gives up its own campaign.
        follow(nil, in: term)
      }
    }
    send(.voteReply(reply(to: request, granted: granted)), to: candidate)
  }

  /// Whether a log that ends there has everything that this node knows to be chosen (§5.4.1).
  private func isComplete(_ last: LogPosition) -> Bool {
    last >= log.last && last.index >= chosen
  }

  func reply(to request: VoteRequest, granted: Bool) -> VoteReply {
    let silence = isLeader ? TimeSpan.zero : now.since(leaderContact)
    return VoteReply(candidacy: request.candidacy, granted: granted, leaderSilence: silence)
  }
}
