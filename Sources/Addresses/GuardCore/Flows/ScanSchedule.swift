import Determinism

/// When to scan the tracked flows: periodically, and soon after a rule change, but within a fixed
/// share of the time.
struct ScanSchedule {
  private(set) var beganAt = Instant.immediately
  private var periodicAt = Instant.distantFuture
  private var isRequested = false
  /// When the next step of the current scan is due. Nil between scans.
  private var stepAt: Instant?
  /// When the pause ends that keeps scanning within its share of the time.
  private var withinBudgetAt = Instant.immediately

  var isInPass: Bool { stepAt != nil }

  var deadline: Instant {
    if let stepAt { return stepAt }
    guard isRequested else { return max(periodicAt, withinBudgetAt) }
    return beganAt + max(Limits.scanSpacing, withinBudgetAt.since(beganAt + Limits.maxScanAdvance))
  }

  mutating func request() { isRequested = true }

  mutating func beginPass(at now: Instant, repeats: Bool) {
    (beganAt, isRequested) = (now, false)
    periodicAt = repeats ? now + Limits.scanPeriod : .distantFuture
  }

  mutating func recordStep(from start: Instant, to end: Instant, isLast: Bool) {
    let cost = min(end.since(start), Limits.maxChargedScanStep)
    withinBudgetAt = min(
      max(withinBudgetAt, start) + cost * Limits.scanTimeDivisor, end + Limits.maxScanPause)
    stepAt = isLast ? nil : end + Limits.scanStepPause
  }
}
