internal import Determinism
import Glibc

/// Computes pauses between steps of background work, leaving CPU and disk to the event loop and the
/// log. Skips pauses when the work falls behind the log's growth.
struct BackgroundThrottle {
  /// The throughput limit: half the write speed of the slowest supported disk.
  private static var bytesPerSecond: UInt64 { 96 << 20 }
  /// The pause as a multiple of the step's duration, giving a 25% duty cycle.
  private static var pauseFactor: UInt64 { 3 }
  /// The longest pause, as a multiple of the time that a step may take at `bytesPerSecond`. When
  /// other threads delay a step, a longer pause would only make the work late.
  private static var pauseCap: UInt64 { 4 }
  /// The minimum bytes of work per byte of log growth. A snapshot or spare segment is thus finished
  /// within a quarter of the time until the next one is needed.
  private static var workToLogRatio: UInt64 { 4 }

  private let initialLogBytes: UInt64
  private var done: UInt64 = 0

  /// - Parameter logBytes: the bytes by which the log has grown so far.
  init(logBytes: UInt64) { initialLogBytes = logBytes }

  /// The pause after a step that processed `bytes` and took `work`.
  mutating func pause(after bytes: Int, _ work: TimeSpan, logBytes: UInt64) -> TimeSpan {
    done += UInt64(bytes)
    guard done >= (logBytes - initialLogBytes) * Self.workToLogRatio else { return .zero }
    let minPause = UInt64(bytes) * 1_000_000_000 / Self.bytesPerSecond
    let pause = min(work.nanoseconds * Self.pauseFactor, minPause * Self.pauseCap)
    return .nanoseconds(max(minPause, pause))
  }
}

extension BackgroundThrottle {
  /// Returns a closure to call with each step's byte count. It puts the calling thread to sleep as
  /// needed.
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
