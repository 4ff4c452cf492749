package import Determinism

/// Tracks a leader's numbered heartbeat broadcasts (rounds) in one term. Numbers are never reused,
/// so a reply proves that the follower still recognized this leader when that round began. It
/// proves nothing about later rounds (pitfall 17).
package struct HeartbeatRounds: Hashable, Sendable {
  /// The number of the latest heartbeat round sent.
  package private(set) var newest: UInt64 = 0
  /// The latest heartbeat round that a quorum acknowledged.
  package private(set) var confirmed: UInt64 = 0
  /// When the latest confirmed round was sent. Leases count from the send time, never from the
  /// arrival of replies (pitfall 19).
  package private(set) var confirmedSentAt: Instant
  /// When the newest round was sent.
  package private(set) var newestSentAt: Instant?

  private struct SentRound: Hashable, Sendable {
    let round: UInt64
    let at: Instant
  }
  // Rounds that may still get replies, oldest first: those after `confirmed`, plus some earlier
  // ones for slow followers.
  private var recentRounds: [SentRound] = []
  private static let openLimit = 1024
  private static let retainedConfirmedRounds: UInt64 = 64

  init(at now: Instant) { confirmedSentAt = now }

  /// Begins a round and returns its number.
  mutating func begin(at now: Instant) -> UInt64 {
    newest += 1
    newestSentAt = now
    // Bound the history by dropping the oldest heartbeat round, which at worst delays a lease
    // renewal. A leader steps down long before this many rounds go unacknowledged.
    if recentRounds.count == Self.openLimit { recentRounds.removeFirst() }
    recentRounds.append(SentRound(round: newest, at: now))
    return newest
  }

  /// When `round` was sent, if it is still remembered.
  func sentAt(_ round: UInt64) -> Instant? {
    recentRounds.last { $0.round <= round }?.at
  }

  /// Records that a quorum has acknowledged heartbeat `round` or a later one.
  mutating func confirm(_ round: UInt64) {
    guard round > confirmed else { return }
    precondition(
      round <= newest, "HeartbeatRounds: round \(round) was never sent (newest \(newest))")
    confirmed = round
    if let sent = sentAt(round) { confirmedSentAt = max(confirmedSentAt, sent) }
    let late = recentRounds.prefix { $0.round + Self.retainedConfirmedRounds < round }
    recentRounds.removeFirst(late.count)
  }
}
