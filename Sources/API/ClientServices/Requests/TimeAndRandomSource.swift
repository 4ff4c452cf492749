package import Determinism

/// Time and randomness for the services, backed by an event loop in production and by a seeded fake
/// in tests.
package protocol TimeAndRandomSource: AnyObject {
  var now: Instant { get }

  /// Runs `body` once after `delay`, never before this returns.
  /// - Returns: a closure that cancels it.
  func schedule(after delay: TimeSpan, _ body: @escaping () -> Void) -> () -> Void

  /// Must be unpredictable to clients, because lease and session IDs are derived from it.
  func randomNumber() -> UInt64
}
