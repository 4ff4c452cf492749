public import Determinism
internal import RaftTypes

// Linearizable reads without a round, while a quorum has promised to elect nobody else (§6.4.1).
// Off by default: they rely on clocks, and exclude the fast election after a crash.
//
// A promise lasts for its whole time, whatever the voter hears meanwhile. A newer term does not end
// it, nor does a broken connection, nor a restart (`votesFrom`; shorter times need one restart
// without lease reads first). Only the leader can end it, by asking for an election in its place.
extension RaftNode {
  /// Whether this node has promised to vote for nobody.
  var isLoyal: Bool { now < loyalUntil }

  /// Promises the sender of a heartbeat that nobody gets this node's vote for an election timeout.
  mutating func swearLoyalty() -> TimeSpan {
    guard settings.leaseReads, mayVote else { return .zero }
    loyalUntil = max(loyalUntil, now + settings.electionLeast)
    return settings.electionLeast
  }

  mutating func readByLease(_ tickets: [Ticket]) {
    guard let until = leaseReadsUntil, now < until else { return read(tickets) }
    for ticket in tickets {
      effects.readsReady.append(ReadReady(ticket: ticket, index: commit))
    }
    effects.leaseReads += tickets.count
  }

  /// Until when reads may be answered from the commit index, because nobody else can be elected:
  /// every quorum shares a voter with the one that promised. Nil when there is no such time. It is
  /// computed each time from the present voters, because promises of former ones are worth nothing.
  public var leaseReadsUntil: Instant? {
    guard settings.leaseReads, case .leader(let leadership) = role, let membership,
      commit >= leadership.termStart
    else { return nil }
    switch leadership.transfer {
    case .none, .catchingUp: break
    case .parting, .handedOver: return nil
    }
    return Quorum.reached(in: membership) { voter in
      voter == id
        ? Instant.distantFuture
        : leadership.progress[voter]?.loyalUntil ?? Instant(nanoseconds: 0)
    }
  }
}

extension Progress {
  /// The follower answered a round that was sent then with a promise.
  mutating func swore(_ loyalty: TimeSpan, to sentAt: Instant) {
    guard loyalty > .zero else { return }
    loyalUntil = max(loyalUntil ?? sentAt, sentAt + loyalty.shortened)
  }
}
