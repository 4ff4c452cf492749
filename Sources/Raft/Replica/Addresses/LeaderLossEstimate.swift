internal import Determinism
internal import RaftTypes

/// Estimates when the cluster lost its previous leader, for the address histories.
struct LeaderLossEstimate: Sendable {
  /// The value of `time` before the current term began: the last contact with an earlier leader.
  private var earlier: Instant?
  /// The end of the last steady contact with a leader, by this node or one that voted for it.
  private var time: Instant?
  private var last: (term: Term, at: Instant)?
  /// When contact resumed after a long silence. It counts only once it has lasted: after a freeze
  /// or a partition, a leader and its followers exchange a few messages before they give up.
  private var resumedAt: Instant?

  /// Whether this node has had leader contact that was more than a brief return after a silence.
  var isSteady: Bool { last != nil && resumedAt == nil }

  /// Records a message from the leader or, on a leader, a quorum's acknowledgement.
  /// - Parameter window: after a gap longer than this, contact counts only once it lasts as long.
  mutating func recordContact(in term: Term, at now: Instant, window: TimeSpan) {
    if let last, last.term == term {
      guard now > last.at else { return }
      if now > last.at + window { resumedAt = now }
      if now > (resumedAt ?? now) + window { resumedAt = nil }
    } else {
      (earlier, resumedAt) = (time, nil)
    }
    last = (term, now)
    if resumedAt == nil { time = now }
  }

  /// Merges in a voter's last leader contact, because this node may have been down or partitioned.
  mutating func add(_ vote: VoteReply, at now: Instant) {
    let contact = now - vote.leaderSilence
    time = max(time ?? contact, contact)
  }

  /// When the leader before that of `term` was lost. Nil if all voters have restarted since.
  func time(before term: Term) -> Instant? { last?.term == term ? earlier : time }
}
