package import ClientProtocol

/// Derives the health of the local service instance from its check results.
///
/// The first result applies immediately. After that, a change takes `rise` consecutive successes or
/// `fall` consecutive failures, so that a flapping check moves no address.
package struct HealthCheckTracker: Sendable {
  /// Nil until the first check finishes.
  package private(set) var health: ServiceHealth?
  private let check: HealthCheck
  private var isHealthy: Bool?
  /// The number of consecutive results that contradict the current health.
  private var contraryResults = 0

  package init(_ check: HealthCheck) { self.check = check }

  /// - Parameter error: why the check failed, or nil if it passed.
  /// - Returns: whether the health changed.
  package mutating func record(_ error: String?) -> Bool {
    let hasPassed = error == nil
    guard hasPassed != isHealthy else {
      contraryResults = 0
      return false
    }
    contraryResults += 1
    guard isHealthy == nil || contraryResults >= (hasPassed ? check.rise : check.fall) else {
      return false
    }
    (isHealthy, contraryResults) = (hasPassed, 0)
    health = error.map { ServiceHealth(.failing, $0) } ?? ServiceHealth(.healthy)
    return true
  }
}
