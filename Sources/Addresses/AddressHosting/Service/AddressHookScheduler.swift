package import ClientProtocol
package import Determinism

/// Decides when to retry a service address's hook program and when to run its periodic `verify`
/// action. Also derives this node's health from the hook's failures.
package struct AddressHookScheduler: Sendable {
  /// The action passed to the hook program as its first command-line argument.
  package enum Action: String, Sendable {
    case claim, verify, release
  }

  /// Why the hook program's last `claim` or `verify` action failed. Nil once that failure no longer
  /// affects this node's health.
  package private(set) var failure: String?
  /// When `takeDueAction` must be called next.
  package private(set) var nextDeadline = Instant.distantFuture

  private let firstRetry: TimeSpan
  private var options = ServiceAddressOptions()
  private var assignment: UInt64?
  private var failures: UInt64 = 0

  /// - Parameter firstRetry: the delay before a failed hook is first retried. The delay doubles
  ///   with each further failure, up to 32 times this value.
  package init(firstRetry: TimeSpan = .seconds(5)) { self.firstRetry = firstRetry }

  /// - Parameter setupFailure: why the hook cannot run at all on this host.
  /// - Returns: nil if nothing is wrong with the hook.
  package func health(setupFailure: String? = nil) -> ServiceHealth? {
    guard let reason = setupFailure ?? failure else { return nil }
    return ServiceHealth(options.hookFailureCounts ? .failing : .healthy, reason)
  }

  /// Applies new options and resets the failure count.
  package mutating func configure(_ new: ServiceAddressOptions, at now: Instant) {
    let isChanged =
      (options.hookFailureCounts, options.verifyInterval)
      != (new.hookFailureCounts, new.verifyInterval)
    (options, failures) = (new, 0)
    if assignment == nil {
      failure = nil
    } else if isChanged {
      scheduleNext(at: now)
    }
  }

  /// Records that this host has acquired the address and is starting the claim hook.
  package mutating func claimed(_ assignment: UInt64) {
    self.assignment = assignment
    nextDeadline = .distantFuture
  }

  /// Records the result of the hook program's `claim` or `verify` action. The result is ignored
  /// unless `assignment` is the ID of the current address assignment.
  package mutating func finished(_ assignment: UInt64, failure: String?, at now: Instant) {
    guard assignment == self.assignment else { return }
    failures = failure == nil ? 0 : failures + 1
    self.failure = failure
    scheduleNext(at: now)
  }

  /// Records that the address was released.
  package mutating func released(at now: Instant) {
    assignment = nil
    // Let a recorded hook failure expire after a delay. The hook runs again only if the address is
    // assigned to this node again, and the failure prevents that, so the node would otherwise stay
    // unhealthy forever.
    nextDeadline = failure == nil ? .distantFuture : now + backOff * 6
  }

  /// - Returns: the hook action to run now and the ID of the address assignment that it applies to,
  ///   or nil if no action is due.
  package mutating func takeDueAction(at now: Instant) -> (verb: Action, hold: UInt64)? {
    guard now >= nextDeadline else { return nil }
    nextDeadline = .distantFuture
    guard let assignment else {
      failure = nil
      return nil
    }
    return (failure == nil ? .verify : .claim, assignment)
  }

  private mutating func scheduleNext(at now: Instant) {
    // A hook whose failure is ignored expects only one `claim` call for each assignment.
    let delay = failure != nil && options.hookFailureCounts ? backOff : options.verifyInterval
    nextDeadline = delay.map { now + $0 } ?? .distantFuture
  }

  private var backOff: TimeSpan { firstRetry * (1 << min(max(failures, 1) - 1, 5)) }
}
