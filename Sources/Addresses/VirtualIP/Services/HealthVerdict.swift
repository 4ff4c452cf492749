package import ClientProtocol

/// What a node believes of its own instance of a service, from the results of its checks.
///
/// The first result counts at once. After that it takes `rise` successes in a row, or `fall`
/// failures, to change the verdict: a check that flaps moves no address.
package struct HealthVerdict: Sendable {
  /// Nil: no check has ended yet.
  package private(set) var health: ServiceHealth?
  private let check: HealthCheck
  private var isHealthy: Bool?
  /// Results in a row that contradict the verdict.
  private var doubts = 0

  package init(_ check: HealthCheck) { self.check = check }

  /// - Parameter fault: why a check failed; nil: it passed.
  /// - Returns: whether the verdict has changed.
  package mutating func note(_ fault: String?) -> Bool {
    let hasPassed = fault == nil
    guard hasPassed != isHealthy else {
      doubts = 0
      return false
    }
    doubts += 1
    guard isHealthy == nil || doubts >= (hasPassed ? check.rise : check.fall) else { return false }
    (isHealthy, doubts) = (hasPassed, 0)
    health = fault.map { ServiceHealth(.failing, $0) } ?? ServiceHealth(.healthy)
    return true
  }
}
