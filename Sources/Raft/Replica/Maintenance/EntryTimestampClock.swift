internal import Determinism
internal import RaftTypes

/// Generates the timestamps of a leader's log entries.
///
/// Normally it uses the wall clock. The log's latest timestamp can be ahead of the wall clock, for
/// example if the previous leader's clock was wrong. Timestamps then advance from that value at the
/// rate of the monotonic clock, so that expirations need not wait for the wall clock to catch up.
struct EntryTimestampClock: Sendable {
  private var start = Instant(nanoseconds: 0)
  private var time = LogTime.zero

  /// - Parameter last: The timestamp of an entry already in the log.
  mutating func read(at now: Instant, date: LogTime, last: LogTime) -> LogTime {
    let extrapolated = LogTime(milliseconds: time.milliseconds + now.since(start).milliseconds)
    let known = max(date, last)
    guard known > extrapolated || time == .zero else { return extrapolated }
    (start, time) = (now, known)
    return known
  }
}
