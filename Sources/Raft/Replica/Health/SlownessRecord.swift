internal import Determinism

/// Applies hysteresis to the slowness checks: a node must be slow for several rounds before it is
/// avoided or gives up leadership, and is avoided for longer each time that it is slow again.
struct SlownessRecord: Sendable {
  /// Rises in a slow round and falls in any other, so that one good round does not erase the rest.
  private var score = 0
  private var avoidedUntil: Instant?
  private var probation = Limits.probation
  private var handovers: UInt64 = 0
  private var nextHandover = Instant(nanoseconds: 0)

  func isAvoided(at now: Instant) -> Bool { now < avoidedUntil ?? now }

  mutating func record(isSlow: Bool, at now: Instant) {
    score = isSlow ? min(score + 1, Limits.handoverRounds) : max(score - 1, 0)
    if !isAvoided(at: now) { endHandovers() }
    guard isSlow, score >= Limits.avoidanceRounds else { return }
    if let avoidedUntil, now >= avoidedUntil {
      let hasRelapsed = now < avoidedUntil + Limits.longestProbation
      probation = hasRelapsed ? min(probation * 2, Limits.longestProbation) : Limits.probation
    }
    avoidedUntil = now + probation
  }

  mutating func endHandovers() { (handovers, nextHandover) = (0, Instant(nanoseconds: 0)) }

  /// Returns the number of this attempt to hand over, or nil if none is due.
  mutating func beginHandover(at now: Instant) -> UInt64? {
    guard score == Limits.handoverRounds, now >= nextHandover else { return nil }
    handovers += 1
    nextHandover = now + .seconds(1 << min(handovers, 8))
    return handovers
  }
}
