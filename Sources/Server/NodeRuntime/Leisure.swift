internal import Determinism
import Glibc

/// How long background work pauses after each step, so that the event loop and the log have the
/// processors and the disk. It pauses less when the log grows faster than the work.
struct Leisure {
  /// Bytes a second, at most. A disk of the slowest kind that a log is put on writes twice as fast.
  private static var bytesPerSecond: UInt64 { 96 << 20 }
  /// A pause is so many times as long as the step took: three quarters of the time are left to
  /// others.
  private static var restFactor: UInt64 { 3 }
  /// The longest pause, as a multiple of the time that a step may take at `bytesPerSecond`. When
  /// other threads delay a step, a longer pause would only make the work late.
  private static var longestRest: UInt64 { 4 }
  /// Bytes of work for each byte by which the log grows meanwhile, at least. So a snapshot is
  /// finished at a quarter of the way to the next mark, and a new segment when a quarter of the one
  /// before it is full.
  private static var outrun: UInt64 { 4 }

  private let before: UInt64
  private var done: UInt64 = 0

  /// - Parameter logBytes: the bytes by which the log has grown so far.
  init(logBytes: UInt64) { before = logBytes }

  /// How long to rest after a step of `bytes` that took `work`.
  mutating func rest(after bytes: Int, _ work: TimeSpan, logBytes: UInt64) -> TimeSpan {
    done += UInt64(bytes)
    guard done >= (logBytes - before) * Self.outrun else { return .zero }
    let pace = UInt64(bytes) * 1_000_000_000 / Self.bytesPerSecond
    let rest = min(work.nanoseconds * Self.restFactor, pace * Self.longestRest)
    return .nanoseconds(max(pace, rest))
  }
}

extension Leisure {
  /// Pauses the calling thread after each step, measured by its clock.
  static func pacing(_ growth: LogGrowth) -> (Int) -> Void {
    var leisure = Leisure(logBytes: growth.bytes)
    var begun = BootClock.now()
    return { bytes in
      let rest = leisure.rest(
        after: bytes, BootClock.now().since(begun), logBytes: growth.bytes)
      if rest > .zero { usleep(UInt32(clamping: rest.nanoseconds / 1000)) }
      begun = BootClock.now()
    }
  }
}
