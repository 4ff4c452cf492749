internal import Determinism
internal import Synchronization

/// Generates the `Idempotency-Key` values by which the cluster deduplicates retried writes.
///
/// A cluster retains keys for ten minutes and has capacity for about 300,000, so each client is
/// rate-limited. A write without a key is equally safe, but its outcome is `unknown` after a lost
/// reply.
final class IdempotencyKeyGenerator: Sendable {
  private struct State {
    var random = SeededRandom(seed: .random(in: .min ... .max))
    /// How many more idempotency keys the token-bucket rate limiter currently allows.
    var available = Double(Limits.idempotencyKeyBurst)
    var lastRefill: ContinuousClock.Instant?
    /// No keys are generated before this time, because the cluster recently rejected one.
    var pausedUntil: ContinuousClock.Instant?
  }
  private let state = Mutex(State())

  /// Returns a unique key, or nil if generation is paused or rate-limited.
  func next(at now: ContinuousClock.Instant) -> String? {
    state.withLock { state in
      if let until = state.pausedUntil, now < until { return nil }
      let elapsed = (now - (state.lastRefill ?? now)) / .seconds(1)
      state.available = min(
        Double(Limits.idempotencyKeyBurst),
        state.available + elapsed * Double(Limits.idempotencyKeysPerSecond))
      state.lastRefill = now
      guard state.available >= 1 else { return nil }
      state.available -= 1
      return String(state.random.next(), radix: 36) + String(state.random.next(), radix: 36)
    }
  }

  /// Pauses key generation after a rejection, which means that the cluster's feature level is too
  /// low or its idempotency key table is full.
  func recordRejection(at now: ContinuousClock.Instant) {
    state.withLock { $0.pausedUntil = now + Limits.idempotencyKeyPause }
  }
}
