internal import ClientProtocol
internal import Determinism

/// The leases' clock while this node leads: what the log says of it, and the time that has passed
/// on the monotonic clock since.
///
/// A leader that was frozen could hear no renewal. Of a pause only as much counts as passes between
/// two turns at most, so that what waited in its sockets comes before any end. For the same reason
/// the clock stands still while renewals cannot be committed.
struct LeaseClock: Sendable {
  /// How often the log hears of it: a few entries a second, and only while there are leases.
  static let step = TimeSpan.milliseconds(250)

  /// What the log said last, or will say when the proposals under way are in it.
  private var told: UInt64 = 0
  private var passed = TimeSpan.zero
  private var last: Instant?
  /// More leases are over than one entry ends: the next one follows when that is applied, so
  /// that writes wait behind one of them at most.
  var hasMore = false

  var reading: UInt64 { told + passed.milliseconds }

  /// Whether two proposals have yet to reach the state, whose clock is `clock`.
  func isFarAhead(of clock: UInt64) -> Bool { told >= clock + 2 * Self.step.milliseconds }

  /// Counts on from the state's clock: nil while there are no leases, or while others lead.
  /// - Parameter isPaused: the time since the last call does not count.
  /// - Returns: whether the log should hear how far it has come.
  mutating func pass(_ clock: UInt64?, at now: Instant, isPaused: Bool = false) -> Bool {
    guard let clock else {
      last = nil
      return false
    }
    // The state is ahead when the last lease ended while more words of this leader were under way.
    guard let last, clock <= told else {
      (told, passed, self.last) = (clock, .zero, now)
      return false
    }
    self.last = now
    guard !isPaused else { return false }
    passed = passed + min(now.since(last), Self.step)
    return passed >= (hasMore && clock == told ? Self.pause : Self.step)
  }

  /// The log hears of it with this turn's proposals.
  mutating func tell() -> UInt64 {
    told = reading
    passed = .zero
    return told
  }

  /// When the log should hear of it again, whatever turns come between.
  var nextDeadline: Instant {
    let rest = TimeSpan.nanoseconds(Self.step.nanoseconds - min(passed, Self.step).nanoseconds)
    return last.map { $0 + (hasMore ? min(rest, Self.pause) : rest) } ?? .distantFuture
  }

  /// Between two such entries others have their turn.
  private static let pause = TimeSpan.milliseconds(5)
}
