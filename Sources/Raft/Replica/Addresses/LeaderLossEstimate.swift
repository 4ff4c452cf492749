internal import Determinism
internal import RaftTypes

/// Estimates when the cluster lost its previous leader, for the address histories.
struct LeaderLossEstimate: Sendable {
  /// `time` as it was before the first contact in the term of `last`.
  private var earlier: Instant?
  /// The end of the last steady contact with a leader, by this node or one that voted for it.
  private var time: Instant?
  private var last: (term: Term, at: Instant)?
  /// When contact resumed after a long silence. It counts only once it has lasted: after a freeze
  /// or a partition, a leader and its followers exchange a few messages before they give up.
  private var resumedAt: Instant?

  /// Whether the Raft core's last contact with a leader says anything about the cluster.
  var isSteady: Bool { last != nil && resumedAt == nil }

  /// Records a leader's message or, on a leader, a quorum's confirmation.
  /// - Parameter window: how long a silence is long, and how long contact must then last.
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

  /// Adds what a voter knows, because this node may have been down or cut off for a while.
  mutating func add(_ vote: VoteReply, at now: Instant) {
    let contact = now - vote.leaderSilence
    time = max(time ?? contact, contact)
  }

  /// When the leader before that of `term` was lost. Nil if all voters have restarted since.
  func time(before term: Term) -> Instant? { last?.term == term ? earlier : time }
}
