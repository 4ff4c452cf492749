package import ClientProtocol
package import Determinism

/// When the hook of one address runs again, and what its failures mean for this node's health.
package struct HookSchedule: Sendable {
  /// The first argument of a hook.
  package enum Verb: String, Sendable {
    case claim, verify, release
  }

  /// Why the last claim or verification failed, for as long as that counts.
  package private(set) var failure: String?
  /// When `wake` has something to do.
  package private(set) var nextDeadline = Instant.distantFuture

  private let firstRetry: TimeSpan
  private var options = ServiceOptions()
  private var hold: UInt64?
  private var failures: UInt64 = 0

  /// - Parameter firstRetry: doubles with each failure, five times at most.
  package init(firstRetry: TimeSpan = .seconds(5)) { self.firstRetry = firstRetry }

  /// - Parameter obstacle: why the hook cannot run at all on this host.
  /// - Returns: nil if nothing is wrong with the hook.
  package func health(obstacle: String? = nil) -> ServiceHealth? {
    guard let reason = obstacle ?? failure else { return nil }
    return ServiceHealth(options.hookFailureCounts ? .failing : .healthy, reason)
  }

  /// The definition has changed. Earlier failures say nothing about the new one.
  package mutating func define(_ new: ServiceOptions, at now: Instant) {
    let isChanged =
      (options.hookFailureCounts, options.verifyInterval)
      != (new.hookFailureCounts, new.verifyInterval)
    (options, failures) = (new, 0)
    if hold == nil {
      failure = nil
    } else if isChanged {
      scheduleNext(at: now)
    }
  }

  /// The host holds the address, and runs the claim hook.
  package mutating func claimed(_ hold: UInt64) {
    self.hold = hold
    nextDeadline = .distantFuture
  }

  /// A claim or verification of that hold has ended.
  package mutating func finished(_ hold: UInt64, failure: String?, at now: Instant) {
    guard hold == self.hold else { return }
    failures = failure == nil ? 0 : failures + 1
    self.failure = failure
    scheduleNext(at: now)
  }

  /// The hold has ended.
  package mutating func released(at now: Instant) {
    hold = nil
    // Only a claim can show that it works again, so the node must offer itself after a while.
    nextDeadline = failure == nil ? .distantFuture : now + backOff * 6
  }

  /// - Returns: what to run now, and for which hold.
  package mutating func wake(at now: Instant) -> (verb: Verb, hold: UInt64)? {
    guard now >= nextDeadline else { return nil }
    nextDeadline = .distantFuture
    guard let hold else {
      failure = nil
      return nil
    }
    return (failure == nil ? .verify : .claim, hold)
  }

  private mutating func scheduleNext(at now: Instant) {
    // Hooks from before level 4 expect one claim for each hold.
    let delay = failure != nil && options.hookFailureCounts ? backOff : options.verifyInterval
    nextDeadline = delay.map { now + $0 } ?? .distantFuture
  }

  private var backOff: TimeSpan { firstRetry * (1 << min(max(failures, 1) - 1, 5)) }
}
