internal import ClientProtocol
internal import Determinism

/// The clock by which the leader expires client leases. Its value is the last value proposed to the
/// log plus the monotonic time elapsed since.
///
/// Leases must not expire because the cluster could not process renewals. If the leader's process
/// freezes, the clock therefore advances by at most one update interval (`step`), and buffered
/// renewals are handled before any lease expires. The clock also stops while renewals cannot be
/// committed.
struct LeaseClock: Sendable {
  /// The interval between log entries that advance the lease clock. They are written only while
  /// leases exist.
  static let step = TimeSpan.milliseconds(250)

  /// The latest clock value in the log or in a pending proposal.
  private var proposed: UInt64 = 0
  private var elapsed = TimeSpan.zero
  private var last: Instant?
  /// Whether more leases have expired than one log entry can revoke. Revocation entries are then
  /// proposed one at a time, so that a client write waits for at most one of them.
  var hasMoreExpiredLeases = false

  var reading: UInt64 { proposed + elapsed.milliseconds }

  /// Whether the last proposed lease clock value is at least two update intervals ahead of the
  /// applied value `clock`.
  func isFarAhead(of clock: UInt64) -> Bool { proposed >= clock + 2 * Self.step.milliseconds }

  /// Advances the lease clock.
  /// - Parameter clock: The lease clock value in the store. Nil if there are no leases or this node
  ///   is not the leader.
  /// - Parameter isPaused: Whether to discard the time since the last call.
  /// - Returns: Whether a log entry with the new value should be proposed.
  mutating func advance(_ clock: UInt64?, at now: Instant, isPaused: Bool = false) -> Bool {
    guard let clock else {
      last = nil
      return false
    }
    // On the first call, start from the lease clock value in the store. Do the same if the store's
    // value is ahead of `proposed`, which can happen if the last lease ended while clock updates
    // were still being committed.
    guard let last, clock <= proposed else {
      (proposed, elapsed, self.last) = (clock, .zero, now)
      return false
    }
    self.last = now
    guard !isPaused else { return false }
    elapsed = elapsed + min(now.since(last), Self.step)
    return elapsed >= (hasMoreExpiredLeases && clock == proposed ? Self.pause : Self.step)
  }

  /// Returns the current lease clock value and records it as proposed. The caller must propose it
  /// in the same event-loop iteration.
  mutating func takeReading() -> UInt64 {
    proposed = reading
    elapsed = .zero
    return proposed
  }

  /// When the next log entry that advances the lease clock is due.
  var nextDeadline: Instant {
    let remaining = TimeSpan.nanoseconds(
      Self.step.nanoseconds - min(elapsed, Self.step).nanoseconds)
    return last.map { $0 + (hasMoreExpiredLeases ? min(remaining, Self.pause) : remaining) }
      ?? .distantFuture
  }

  /// The delay between consecutive log entries that revoke expired leases, which lets client writes
  /// through.
  private static let pause = TimeSpan.milliseconds(5)
}
