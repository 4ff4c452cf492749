internal import Determinism
import Glibc
internal import ProcessSupport

/// Throttles background disk work, such as writing a snapshot, by pausing after each chunk. This
/// leaves CPU time and disk bandwidth for the event loop and the Raft log. Pauses are skipped if
/// the log grows so fast that the work would finish too late.
struct BackgroundThrottle {
  /// The throughput limit: half the write speed of the slowest supported disk.
  private static var bytesPerSecond: UInt64 { 96 << 20 }
  /// The pause after a chunk of work, as a multiple of the time that the chunk took. A factor of 3
  /// gives a 25% duty cycle.
  private static var pauseFactor: UInt64 { 3 }
  /// Caps each pause at this multiple of the time needed to process the chunk at `bytesPerSecond`.
  /// Without the cap, a chunk that other threads slowed down would also get a long pause, delaying
  /// the work further.
  private static var pauseCap: UInt64 { 4 }
  /// The background work must process at least this many bytes for each byte appended to the Raft
  /// log; otherwise pauses are skipped. A snapshot or spare log segment therefore finishes within a
  /// quarter of the time until the next one is needed.
  private static var workToLogRatio: UInt64 { 4 }

  private let initialLogBytes: UInt64
  private var done: UInt64 = 0

  /// - Parameter logBytes: the bytes by which the log has grown so far.
  init(logBytes: UInt64) { initialLogBytes = logBytes }

  /// Returns how long to pause after processing a chunk of `bytes` bytes. `work` is the time that
  /// the chunk took.
  mutating func pause(after bytes: Int, _ work: TimeSpan, logBytes: UInt64) -> TimeSpan {
    done += UInt64(bytes)
    guard done >= (logBytes - initialLogBytes) * Self.workToLogRatio else { return .zero }
    let minPause = UInt64(bytes) * 1_000_000_000 / Self.bytesPerSecond
    let pause = min(work.nanoseconds * Self.pauseFactor, minPause * Self.pauseCap)
    return .nanoseconds(max(minPause, pause))
  }
}

extension BackgroundThrottle {
  /// Returns a closure that throttles the calling thread by sleeping. Call it after each chunk of
  /// work with the chunk's size in bytes.
  static func pacing(_ growth: LogGrowthCounter) -> (Int) -> Void {
    var throttle = BackgroundThrottle(logBytes: growth.bytes)
    var startTime = BootClock.now()
    return { bytes in
      let pause = throttle.pause(
        after: bytes, BootClock.now().since(startTime), logBytes: growth.bytes)
      if pause > .zero { usleep(UInt32(clamping: pause.nanoseconds / 1000)) }
      startTime = BootClock.now()
    }
  }
}
