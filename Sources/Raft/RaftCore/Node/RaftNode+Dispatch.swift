internal import Determinism
internal import RaftTypes

// Applies the term rules of §5.1 in one place, so that handlers see only messages of the current
// term.
extension RaftNode {
  mutating func receive(_ envelope: Envelope) {
    guard envelope.to == id, envelope.from != id else { return }
    requestRepairFromSender(envelope)
    switch envelope.message {
    case .preVoteRequest(let request):
      // A pre-vote never changes the receiver's term (§9.6).
      handlePreVote(request, from: envelope.from)
      return
    case .preVoteReply(let reply) where envelope.term < term:
      // Count the pre-vote even if the voter is still in an older term. The voter adopts the new
      // term when it receives the real vote request.
      countPreVote(reply, from: envelope.from)
      return
    case .voteRequest(let request) where envelope.term > term && shouldIgnore(voteRequest: request):
      // Drop the request without adopting its term, so that a removed or partitioned server cannot
      // disrupt a working leader (§4.2.3).
      return
    case .repairRequest(let request):
      // Handle a request for copies of corrupt entries regardless of the sender's term, because a
      // log position identifies the same entry in every term.
      handle(request, from: envelope.from, in: envelope.term)
      return
    case .repairReply(let reply):
      handle(reply, from: envelope.from, in: envelope.term)
      return
    case .voteRequest, .preVoteReply, .voteReply, .append, .appendReply, .heartbeat,
      .heartbeatReply, .snapshotChunk, .snapshotReply, .timeoutNow, .readIndexRequest,
      .readIndexReply:
      break
    }
    if envelope.term > term { becomeFollower(nil, in: envelope.term) }
    if envelope.term < term {
      rejectStale(envelope)
    } else {
      handle(envelope.message, from: envelope.from)
    }
  }

  /// Requests copies of this node's corrupt entries from the peer that sent `envelope`. This is
  /// needed if the membership entries themselves are corrupt, because the node then knows no other
  /// peers to ask.
  private mutating func requestRepairFromSender(_ envelope: Envelope) {
    guard membership == nil, !log.faulty.isEmpty else { return }
    switch envelope.message {
    case .preVoteRequest, .voteRequest, .repairRequest: requestRepair(from: envelope.from)
    case .preVoteReply, .voteReply, .append, .appendReply, .heartbeat, .heartbeatReply,
      .snapshotChunk, .snapshotReply, .timeoutNow, .readIndexRequest, .readIndexReply,
      .repairReply:
      break
    }
  }

  private mutating func handle(_ message: Message, from sender: NodeID) {
    switch message {
    case .preVoteRequest, .repairRequest, .repairReply: break
    case .preVoteReply(let reply): countPreVote(reply, from: sender)
    case .voteRequest(let request): handleVote(request, from: sender)
    case .voteReply(let reply): countVote(reply, from: sender)
    case .append(let append):
      recordLeaderContact(sender)
      accept(append, from: sender)
    case .appendReply(let reply): handle(reply, from: sender)
    case .heartbeat(let heartbeat):
      recordLeaderContact(sender)
      handle(heartbeat, from: sender)
    case .heartbeatReply(let reply): handle(reply, from: sender)
    case .snapshotChunk(let chunk):
      recordLeaderContact(sender)
      accept(chunk, from: sender)
    case .snapshotReply(let reply): handle(reply, from: sender)
    case .timeoutNow(let timeoutNow): handleTimeoutNow(timeoutNow, from: sender)
    case .readIndexRequest(let request): handle(request, from: sender)
    case .readIndexReply(let reply): handle(reply)
    }
  }

  /// Rejects a request from an older term. The reply carries the current term, which makes a stale
  /// leader step down and a lagging node update its term (pitfall 41).
  private mutating func rejectStale(_ envelope: Envelope) {
    switch envelope.message {
    case .append(let append):
      send(
        .appendReply(.rejected(previous: append.previous, hint: log.base)), to: envelope.from)
    case .heartbeat:
      // Reply with heartbeat round number 0 instead of echoing the stale heartbeat's number. The
      // sender may since have become leader of the current term. Round numbers restart at 1 in each
      // term, so it could mistake the old number for an acknowledgement of a new heartbeat (pitfall
      // 17).
      send(
        .heartbeatReply(HeartbeatReply(round: 0, mark: nil, applied: .zero)), to: envelope.from)
    case .snapshotChunk(let chunk):
      send(
        .snapshotReply(SnapshotReply(position: chunk.snapshot.position, received: 0)),
        to: envelope.from)
    case .voteRequest(let request):
      send(.voteReply(reply(to: request, granted: false)), to: envelope.from)
    case .readIndexRequest(let request):
      send(.readIndexReply(ReadIndexReply(ticket: request.ticket, index: nil)), to: envelope.from)
    case .preVoteRequest, .preVoteReply, .voteReply, .appendReply, .heartbeatReply,
      .snapshotReply, .timeoutNow, .readIndexReply, .repairRequest, .repairReply:
      break
    }
  }

  /// Records `sender` as the leader of the current term and resets the election timer.
  private mutating func recordLeaderContact(_ sender: NodeID) {
    switch role {
    case .leader: preconditionFailure("RaftNode \(id): \(sender) also leads \(term)")
    case .preCandidate, .candidate: becomeFollower(sender, in: term)
    case .follower(let follower):
      precondition(
        follower.leader == nil || follower.leader == sender,
        "RaftNode \(id): both \(follower.leader ?? sender) and \(sender) lead \(term)")
      if follower.leader == nil { becomeFollower(sender, in: term) }
    }
    leaderContact = now
    let deadline = nextElectionDeadline()
    role.follower?.deadline = deadline
    role.follower?.lostLeaderConnection = false
  }

  /// Becomes or remains a follower. A leader first rejects its pending requests.
  mutating func becomeFollower(_ leader: NodeID?, in newTerm: Term) {
    if case .leader = role { stepDown() }
    rejectForwardedReads()
    if newTerm > term { setHardState(newTerm, vote: nil) }
    timedOutElection = nil
    if leader != nil {
      (hardStateChangedAt, ignoresPreVotesUntil, resignedUntil) = (.distantFuture, now, now)
    }
    role = .follower(Follower(leader: leader, deadline: nextElectionDeadline()))
  }
}
