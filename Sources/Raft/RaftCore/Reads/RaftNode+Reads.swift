internal import Determinism
internal import RaftTypes

// Linearizable reads without writing (§6.4): a numbered round of heartbeats proves that the leader
// still led after the read arrived.
extension RaftNode {
  mutating func read(_ requestIDs: [RequestID]) {
    switch role {
    case .leader:
      // Add all reads in one call, because each mutation moves the leader state out of `role` and
      // back.
      let limit = settings.limits.pendingReads
      let taken = role.leadership?.reads.add(requestIDs, limit: limit) ?? 0
      for requestID in requestIDs[taken...] { reject(.local(requestID), .overloaded) }
    case .follower(let follower):
      guard let leader = follower.leader, isMember(leader) else {
        for requestID in requestIDs { reject(.local(requestID), .notLeader) }
        return
      }
      let query = nextReadIndexID
      nextReadIndexID += 1
      role.follower?.forwardedReads[query] = ForwardedReads(requestIDs: requestIDs, since: now)
      send(.readIndexRequest(ReadIndexRequest(ticket: query)), to: leader)
    case .preCandidate, .candidate:
      for requestID in requestIDs { reject(.local(requestID), .notLeader) }
    }
  }

  mutating func handle(_ request: ReadIndexRequest, from peer: NodeID) {
    guard isLeader else {
      send(.readIndexReply(ReadIndexReply(ticket: request.ticket, index: nil)), to: peer)
      return
    }
    queue(.peer(peer, requestID: request.ticket))
  }

  mutating func handle(_ reply: ReadIndexReply) {
    guard let forwardedReads = role.follower?.forwardedReads.remove(reply.ticket) else { return }
    // The read index is the leader's commit index (§6.4), so advance the local commit index to it
    // now. The last heartbeat may have carried a lower one, capped at what this node had
    // acknowledged. Without this update, the reads would wait for the next heartbeat.
    if let index = reply.index { advanceCommit(to: min(index, verified)) }
    for requestID in forwardedReads.requestIDs {
      if let index = reply.index {
        effects.readsReady.append(ConfirmedRead(ticket: requestID, index: index))
      } else {
        reject(.local(requestID), .notLeader)
      }
    }
  }

  private mutating func queue(_ origin: ReadQueue.ReadRequester) {
    let limit = settings.limits.pendingReads
    let isQueued = role.leadership?.reads.add(origin, limit: limit) ?? false
    if !isQueued { reject(origin, .overloaded) }
  }

  /// Starts a heartbeat round for waiting reads, unless a round for earlier reads is in flight. In
  /// that case the waiting reads share the next round, so the heartbeat rate does not grow with the
  /// read load.
  mutating func startReadRound() {
    guard case .leader(let leadership) = role, !leadership.reads.waiting.isEmpty,
      leadership.reads.batches.isEmpty, commit >= leadership.termStart
    else { return }
    beginRound()
  }

  /// Sends a heartbeat to every member and assigns waiting reads to this round. No reads are
  /// assigned before the term's first commit, because the commit index may be stale until then (§8,
  /// pitfall 16).
  mutating func beginRound() {
    guard case .leader = role else { return }
    let (now, commit) = (now, commit)
    guard let round = role.leadership?.rounds.begin(at: now) else { return }
    if let start = role.leadership?.termStart, commit >= start {
      role.leadership?.reads.assign(to: round, index: commit)
    }
    guard let progress = role.leadership?.progress else { return }
    let agreed = role.leadership?.agreed
    for (peer, state) in progress {
      let heartbeat = Heartbeat(
        round: round, commit: min(commit, state.acknowledged), agreed: agreed)
      send(.heartbeat(heartbeat), to: peer)
    }
    confirmRounds()
  }

  /// Replies to a heartbeat and advances the commit index, but only as far as the local log is
  /// known to match the leader's.
  mutating func handle(_ heartbeat: Heartbeat, from leader: NodeID) {
    noteCommitted(heartbeat.commit)
    detectRollback(heartbeat)
    advanceCommit(to: min(heartbeat.commit, verified))
    if let agreed = heartbeat.agreed { compare(with: agreed) }
    var reply = HeartbeatReply(
      round: heartbeat.round, mark: checksums.last, applied: applied, needsState: !isStateValid,
      isFit: isFit, stickiness: makeVotePromise())
    reply.isFallback = isFallback
    // The reply promises nothing about the disk, so it does not wait for the hard state, and a slow
    // sync costs the leader neither its quorum nor its lease. A crash may make this node forget the
    // term, but the majority that elected the leader has stored it, and rejects earlier leaders.
    let envelope = Envelope(from: id, to: leader, term: term, message: .heartbeatReply(reply))
    effects.messages.append(envelope)
  }

  mutating func handle(_ reply: HeartbeatReply, from peer: NodeID) {
    guard let newest = role.leadership?.rounds.newest, reply.round <= newest else { return }
    let sentAt = role.leadership?.rounds.sentAt(reply.round)
    // Read only these fields. Retaining the whole progress value would force a copy in the update
    // below.
    let before = role.leadership?.progress[peer].map { (needsState: $0.needsState, mark: $0.mark) }
    let minElectionTimeout = settings.minElectionTimeout
    role.leadership?.progress.update(peer) { progress in
      if let sentAt {
        progress.contact = max(progress.contact ?? sentAt, sentAt)
        progress.recordVotePromise(min(reply.stickiness, minElectionTimeout), from: sentAt)
      }
      guard reply.round >= progress.round else { return }
      // Overwrite these fields with the latest reply instead of taking the maximum, because a
      // follower's applied index can decrease when it restarts.
      progress.round = reply.round
      progress.applied = reply.applied
      (progress.isFit, progress.isFallback) = (reply.isFit, reply.isFallback)
      progress.mark = reply.mark ?? progress.mark
      progress.setNeedsState(reply.needsState)
    }
    if reply.needsState {
      let isNew = before?.needsState == false
      if isNew || snapshot == nil { effects.stateWanted = true }
    }
    if let mark = reply.mark, mark != before?.mark {
      compareChecksums(at: mark.index)
    }
    confirmRounds()
  }

  /// Renews the leader lease and releases the reads whose heartbeat round a quorum has
  /// acknowledged.
  private mutating func confirmRounds() {
    guard let round = newlyAcknowledgedRound() else { return }
    role.leadership?.rounds.confirm(round)
    renewLease()
    for batch in role.leadership?.reads.removeConfirmed(round) ?? [] {
      for origin in batch.reads { completeRead(origin, batch.index) }
    }
    startReadRound()
  }

  private func newlyAcknowledgedRound() -> UInt64? {
    guard case .leader(let leadership) = role, let membership else { return nil }
    let newest = leadership.rounds.newest
    let round = Quorum.reached(in: membership) { [id] voter in
      voter == id ? newest : leadership.progress[voter]?.round ?? 0
    }
    return round > leadership.rounds.confirmed ? round : nil
  }

  /// Renews the leader lease, counting from the latest heartbeat that a quorum acknowledged. The
  /// leader has no lease until it commits an entry in its term, nor after it gives up the lease for
  /// a leadership transfer.
  mutating func renewLease() {
    guard case .leader(let leadership) = role, leadership.rounds.confirmed > 0,
      commit >= leadership.termStart
    else { return }
    switch leadership.transfer {
    case .none, .catchingUp: leaseFrom = leadership.rounds.confirmedSentAt
    case .releasingAddress, .handedOver: leaseFrom = nil
    }
  }

  private mutating func completeRead(_ origin: ReadQueue.ReadRequester, _ index: LogIndex) {
    switch origin {
    case .local(let requestID):
      effects.readsReady.append(ConfirmedRead(ticket: requestID, index: index))
    case .peer(let peer, let requestID):
      send(.readIndexReply(ReadIndexReply(ticket: requestID, index: index)), to: peer)
    }
  }

  /// Every read that cannot be served is rejected explicitly (pitfall 18).
  mutating func reject(_ origin: ReadQueue.ReadRequester, _ reason: RejectionReason) {
    switch origin {
    case .local(let requestID):
      effects.rejectedReads.append(RejectedRequest(ticket: requestID, reason: reason))
    case .peer(let peer, let requestID):
      send(.readIndexReply(ReadIndexReply(ticket: requestID, index: nil)), to: peer)
    }
  }

  /// Rejects reads that are waiting on the previous leader, after a leader change.
  mutating func rejectForwardedReads() {
    guard let forwardedReads = role.follower?.forwardedReads, !forwardedReads.isEmpty else {
      return
    }
    role.follower?.forwardedReads = SortedMap()
    for query in forwardedReads.values {
      for requestID in query.requestIDs { reject(.local(requestID), .notLeader) }
    }
  }

  /// Rejects reads whose read index request got no reply within an election timeout.
  mutating func expireForwardedReads(_ follower: Follower) {
    guard !follower.forwardedReads.isEmpty else { return }
    let (now, timeout) = (now, settings.minElectionTimeout)
    let lost = role.follower?.forwardedReads.removeAll { now >= $1.since + timeout } ?? []
    for (_, query) in lost {
      for requestID in query.requestIDs { reject(.local(requestID), .notLeader) }
    }
  }
}
