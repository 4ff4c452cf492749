package import Determinism

/// The simulation in which hosts run: its virtual time, its trace and its verdict.
package protocol HostScheduler: AnyObject {
  var now: Instant { get }
  /// Work that is due at the same time runs in the order of these calls.
  func schedule(at time: Instant, _ work: @escaping () -> Void)
  func note(_ source: String, _ message: @autoclosure () -> String)
  /// Ends the run after the current event.
  func reportViolation(_ description: String)
}
