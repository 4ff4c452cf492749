import Determinism
import GuardProtocol

/// When to observe the host: periodically, and soon after an event, but never continuously.
struct ObservationSchedule {
  private var periodicAt = Instant.immediately
  private var leftoversAt = Instant.immediately
  private var requestAllowedAt = Instant.immediately
  private var isRequested = false

  var deadline: Instant { isRequested ? min(periodicAt, requestAllowedAt) : periodicAt }

  mutating func request() { isRequested = true }

  /// Starts an observation, and returns which optional parts it includes.
  mutating func begin(at now: Instant) -> (repeatsConditions: Bool, removesLeftovers: Bool) {
    let (isPeriodic, removesLeftovers) = (now >= periodicAt, isRequested || now >= leftoversAt)
    if isPeriodic { periodicAt = now + HostCondition.reportInterval }
    if removesLeftovers { leftoversAt = now + Limits.leftoverPeriod }
    if isRequested { requestAllowedAt = now + Limits.observationSpacing }
    isRequested = false
    return (isPeriodic, removesLeftovers)
  }
}
