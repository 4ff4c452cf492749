internal import Determinism
internal import RaftTypes

// Leader election (§5.2). A node collects pre-votes first, so that a partitioned node does not
// force the others into a higher term (§9.6).
//
// An election takes as long as its syncs, which can be many election timeouts (decision 80). So a
// node neither requests nor grants pre-votes while it saves a vote, nor for as long again, and an
// election that has timed out stays open until a pre-vote replaces it.
extension RaftNode {
  /// Requests pre-votes to check whether an election could be won.
  mutating func startPreVote() {
    rejectForwardedReads()
    if case .candidate(let election) = role { timedOutElection = election }
    guard mayCampaign, !hasVotePromise, !isSavingHardState, now >= resignedUntil else {
      role = .follower(Follower(leader: nil, deadline: nextElectionDeadline()))
      return
    }
    var campaign = Campaign(
      candidacy: term.next, isTransfer: false, isEarly: isEarlyElection,
      lastLeaderContact: leaderContact,
      deadline: isEarlyElection
        ? earlyPreVoteRetryTime : isStarting ? startupPreVoteRetryTime : nextElectionDeadline())
    // At startup and after losing the leader's connection, pre-votes are retried every few
    // milliseconds. Keep the pre-votes already granted for this term across retries.
    if case .preCandidate(let former) = role, former.isEarly || isStarting,
      former.candidacy == term.next
    {
      campaign.votes = SortedMap(former.votes.filter(\.1))
    }
    campaign.votes[id] = true
    role = .preCandidate(campaign)
    requestVotes(campaign) { .preVoteRequest($0) }
    tally(campaign)
  }

  /// Starts an election in the next term. Only once this node's vote for itself is durable are the
  /// vote requests sent, that vote counted and the election timer started.
  mutating func campaign(isTransfer: Bool) {
    if isLeader { stepDown() }
    rejectForwardedReads()
    let isEarly = isEarlyElection
    setHardState(term.next, vote: id)
    timedOutElection = nil
    let campaign = Campaign(
      candidacy: term, isTransfer: isTransfer, isEarly: isEarly, lastLeaderContact: leaderContact,
      deadline: .distantFuture)
    role = .candidate(campaign)
    requestVotes(campaign) { .voteRequest($0) }
  }

  mutating func countPreVote(_ reply: VoteReply, from voter: NodeID) {
    guard case .preCandidate(var campaign) = role, reply.candidacy == campaign.candidacy else {
      return  // reply to an earlier pre-vote (pitfall 10)
    }
    campaign.votes[voter] = reply.granted
    role = .preCandidate(campaign)
    tally(campaign)
  }

  mutating func countVote(_ reply: VoteReply, from voter: NodeID) {
    if reply.granted, reply.candidacy == term { resumeTimedOutElection() }
    guard case .candidate(var campaign) = role, reply.candidacy == campaign.candidacy else {
      return
    }
    // A granted vote stays granted. A later rejection can only be the reply to a duplicate request.
    campaign.votes[voter] = reply.granted || campaign.votes[voter] == true
    if reply.granted {
      campaign.lastLeaderContact = max(
        campaign.lastLeaderContact, now - reply.leaderSilence.shortened)
    }
    role = .candidate(campaign)
    tally(campaign)
  }

  private mutating func resumeTimedOutElection() {
    guard case .preCandidate = role, mayCampaign, var election = timedOutElection.take() else {
      return
    }
    election.deadline = nextElectionDeadline()
    role = .candidate(election)
  }

  mutating func hardStateBecameDurable(_ durable: HardState) {
    guard durable == ballot else { return }
    durableHardState = durable
    guard let vote = durable.vote, leader == nil else { return }
    let syncTime = min(now.since(hardStateChangedAt), Limits.maxExpectedSyncTime * 2)
    ignoresPreVotesUntil = now + syncTime
    if case .candidate(var campaign) = role, vote == id {
      campaign.votes[id] = true
      campaign.deadline = retryDeadline() + syncTime
      role = .candidate(campaign)
      tally(campaign)
    } else if role.follower != nil {
      // The vote is sent only now, so restart the election timer to give the candidate time to win.
      let deadline = nextElectionDeadline() + syncTime
      role.follower?.deadline = deadline
    }
  }

  private mutating func retryDeadline() -> Instant {
    isEarlyElection || isStarting ? shortElectionDeadline() : nextElectionDeadline()
  }

  private mutating func requestVotes(_ campaign: Campaign, _ message: (VoteRequest) -> Message) {
    guard let membership else { return }
    let request = VoteRequest(
      candidacy: campaign.candidacy, lastLog: log.last, isTransfer: campaign.isTransfer)
    for peer in membership.members.keys where peer != id && membership.isVoter(peer) {
      send(message(request), to: peer)
    }
  }

  private mutating func tally(_ campaign: Campaign) {
    guard let membership else { return }
    switch (Quorum.tally(in: membership) { campaign.votes[$0] }, role) {
    case (.pending, _), (_, .follower), (_, .leader): break
    case (.won, .preCandidate): self.campaign(isTransfer: false)
    case (.won, .candidate(let winner)): becomeLeader(lastLeaderContact: winner.lastLeaderContact)
    case (.lost, .preCandidate) where isEarlyElection || isStarting: break  // retried soon
    case (.lost, .preCandidate), (.lost, .candidate):
      role = .follower(Follower(leader: nil, deadline: retryDeadline()))
    }
  }
}
