internal import ClientProtocol

/// Derives the health of a service from its check results.
///
/// The first result applies immediately. After that, a change takes `rise` consecutive successes or
/// `fall` consecutive failures, so that a flapping check moves no address.
struct HealthCheckTracker: Sendable {
  /// Nil until the first check finishes.
  private(set) var health: ServiceHealth?
  private let check: HealthCheck
  /// The number of consecutive results that contradict the current health.
  private var contraryResults = 0

  init(_ check: HealthCheck) { self.check = check }

  /// - Parameter failure: why the check failed, or nil if it passed.
  mutating func record(_ failure: String?) -> ServiceHealth {
    let result = failure.map { ServiceHealth(.failing, $0) } ?? ServiceHealth(.healthy)
    if let health, health.state != result.state {
      contraryResults += 1
      guard contraryResults >= (failure == nil ? check.rise : check.fall) else { return health }
    }
    contraryResults = 0
    health = result
    return result
  }
}
