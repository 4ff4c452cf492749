public import Determinism
internal import RaftTypes

// Serves linearizable reads without a heartbeat round, while a quorum has promised not to elect
// another leader (§6.4.1). Lease reads are off by default, because they rely on clocks and disable
// the fast election after a crash.
//
// A follower keeps its promise not to vote for the full duration, even after a newer term, a broken
// connection or a restart (see `earliestVoteTime`). Only a leadership transfer ends the promise
// early. Before shortening the timeouts, operators must restart once with lease reads disabled, so
// that promises made with the old timeouts have expired.
extension RaftNode {
  /// Whether this node's promise not to vote is still in effect.
  var hasVotePromise: Bool { now < votePromiseUntil }

  /// Promises the leader not to vote for the minimum election timeout, and returns that duration.
  /// Returns zero if lease reads are disabled or this node may not vote.
  mutating func makeVotePromise() -> TimeSpan {
    guard settings.leaseReads, mayVote else { return .zero }
    votePromiseUntil = max(votePromiseUntil, now + settings.minElectionTimeout)
    return settings.minElectionTimeout
  }

  mutating func readByLease(_ requestIDs: [RequestID]) {
    guard let until = leaseReadsUntil, now < until else { return read(requestIDs) }
    for requestID in requestIDs {
      effects.readsReady.append(ConfirmedRead(ticket: requestID, index: commit))
    }
    effects.leaseReads += requestIDs.count
  }

  /// The time until which reads may be served at the commit index, or nil without a lease. No other
  /// leader can be elected until then, because every quorum includes a voter that promised not to
  /// vote. Always computed from the current voters, since promises by former voters do not count.
  public var leaseReadsUntil: Instant? {
    guard settings.leaseReads, case .leader(let leadership) = role, let membership,
      commit >= leadership.termStart
    else { return nil }
    switch leadership.transfer {
    case .none, .catchingUp: break
    case .releasingAddress, .handedOver: return nil
    }
    return Quorum.reached(in: membership) { voter in
      voter == id
        ? Instant.distantFuture
        : leadership.progress[voter]?.votePromiseUntil ?? Instant(nanoseconds: 0)
    }
  }
}

extension Progress {
  /// Records the follower's promise not to vote, counted from when the heartbeat was sent.
  mutating func recordVotePromise(_ votePromise: TimeSpan, from sentAt: Instant) {
    guard votePromise > .zero else { return }
    votePromiseUntil = max(votePromiseUntil ?? sentAt, sentAt + votePromise.shortened)
  }
}
