internal import ClientProtocol
internal import Determinism

/// The leader's lease clock: the last value proposed to the log plus the monotonic time elapsed
/// since.
///
/// A frozen leader cannot process renewals, so a pause counts as at most one `step`, and buffered
/// renewals are handled before any lease expires. For the same reason, the clock stops while
/// renewals cannot be committed.
struct LeaseClock: Sendable {
  /// The interval between clock entries, which are written only while leases exist.
  static let step = TimeSpan.milliseconds(250)

  /// The latest clock value in the log or in a pending proposal.
  private var proposed: UInt64 = 0
  private var elapsed = TimeSpan.zero
  private var last: Instant?
  /// Whether more leases have expired than one entry can revoke. The next entry is proposed once
  /// that one is applied, so writes queue behind at most one.
  var hasMore = false

  var reading: UInt64 { proposed + elapsed.milliseconds }

  /// Whether the proposed value is at least two steps ahead of the applied value `clock`.
  func isFarAhead(of clock: UInt64) -> Bool { proposed >= clock + 2 * Self.step.milliseconds }

  /// Advances the clock.
  /// - Parameter clock: The applied clock value. Nil if there are no leases or this node is not the
  ///   leader.
  /// - Parameter isPaused: Whether to discard the time since the last call.
  /// - Returns: Whether a clock entry is due.
  mutating func advance(_ clock: UInt64?, at now: Instant, isPaused: Bool = false) -> Bool {
    guard let clock else {
      last = nil
      return false
    }
    // The applied clock can be ahead if the last lease ended while more clock entries were in
    // flight.
    guard let last, clock <= proposed else {
      (proposed, elapsed, self.last) = (clock, .zero, now)
      return false
    }
    self.last = now
    guard !isPaused else { return false }
    elapsed = elapsed + min(now.since(last), Self.step)
    return elapsed >= (hasMore && clock == proposed ? Self.pause : Self.step)
  }

  /// Returns the current value, which the caller must propose in this step.
  mutating func takeReading() -> UInt64 {
    proposed = reading
    elapsed = .zero
    return proposed
  }

  /// When the next clock entry is due.
  var nextDeadline: Instant {
    let remaining = TimeSpan.nanoseconds(
      Self.step.nanoseconds - min(elapsed, Self.step).nanoseconds)
    return last.map { $0 + (hasMore ? min(remaining, Self.pause) : remaining) } ?? .distantFuture
  }

  /// The gap between consecutive expiry entries, which lets other writes through.
  private static let pause = TimeSpan.milliseconds(5)
}
