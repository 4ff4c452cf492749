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

  /// Starts as healthy, and stays so through at most that many failures before the first pass.
  mutating func assumeHealthy(tolerating failures: UInt8) -> ServiceHealth {
    defer { contraryResults = max(0, Int(check.fall) - 1 - Int(failures)) }
    return record(nil)
  }

  /// - Parameter failure: why the check failed, or nil if it passed.
  mutating func record(_ failure: String?, output: String = "") -> ServiceHealth {
    var result = failure.map { ServiceHealth(.failing, $0) } ?? ServiceHealth(.healthy)
    result.output = output
    if let health, health.state != result.state {
      contraryResults += 1
      guard contraryResults >= (failure == nil ? check.rise : check.fall) else { return health }
    }
    contraryResults = 0
    health = result
    return result
  }
}
