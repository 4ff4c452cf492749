import Determinism

/// Limits how often something is repaired, so that the guard never fights other software in a loop.
struct RepairBudget {
  private let repairs: Int
  private let window: TimeSpan
  private var spent = 0
  private var windowEnd = Instant.immediately

  init(repairs: Int, per window: TimeSpan) { (self.repairs, self.window) = (repairs, window) }

  /// Counts a repair, or returns false if none is left in the present window.
  mutating func spend(at now: Instant) -> Bool {
    if now >= windowEnd { (spent, windowEnd) = (0, now + window) }
    guard spent < repairs else { return false }
    spent += 1
    return true
  }
}
