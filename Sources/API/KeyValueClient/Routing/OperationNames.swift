internal import Determinism
internal import Synchronization

/// Gives writes a name (`Idempotency-Key`) under which the cluster does them once, however often
/// they are sent.
///
/// A cluster remembers names for ten minutes and has room for some 300,000. So one client names no
/// more writes than its share; the others are as safe, but a lost reply leaves them `unknown`.
final class OperationNames: Sendable {
  private struct State {
    var dice = Dice(seed: .random(in: .min ... .max))
    /// Names that may still be given.
    var left = Double(Limits.namesAtOnce)
    var counted: ContinuousClock.Instant?
    /// The cluster did not know names when it was last asked to heed one.
    var refusedUntil: ContinuousClock.Instant?
    var areKnown = false
  }
  private let state = Mutex(State())

  /// Whether every node is known to heed names.
  var areKnown: Bool { state.withLock(\.areKnown) }

  /// A cluster's level never falls.
  func becameKnown() { state.withLock { $0.areKnown = true } }

  /// A name that nobody else gives; nil: this write goes without.
  func next(at now: ContinuousClock.Instant) -> String? {
    state.withLock { state in
      if let until = state.refusedUntil, now < until { return nil }
      let passed = (now - (state.counted ?? now)) / .seconds(1)
      state.left = min(
        Double(Limits.namesAtOnce), state.left + passed * Double(Limits.namesPerSecond))
      state.counted = now
      guard state.left >= 1 else { return nil }
      state.left -= 1
      return String(state.dice.next(), radix: 36) + String(state.dice.next(), radix: 36)
    }
  }

  /// The cluster refused a write because of its name: it is older, or has no room.
  func refused(at now: ContinuousClock.Instant) {
    state.withLock { $0.refusedUntil = now + Limits.pauseOfNames }
  }
}
