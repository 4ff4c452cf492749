package import Determinism

/// Time and randomness for the services: an event loop's in a node, a seeded one in tests.
package protocol ServiceEnvironment: AnyObject {
  var now: Instant { get }

  /// Runs `body` once after `delay`, never before this returns.
  /// - Returns: a closure that cancels it.
  func schedule(after delay: TimeSpan, _ body: @escaping () -> Void) -> () -> Void

  /// Clients must not be able to predict it: lease and session IDs are made of it.
  func randomNumber() -> UInt64
}
