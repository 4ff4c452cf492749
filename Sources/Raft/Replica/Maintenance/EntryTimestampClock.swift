internal import Determinism
internal import RaftTypes

/// Generates the timestamps of a leader's entries.
///
/// Uses the wall clock if it is ahead of log time. Otherwise, as after a leader with a wrong clock,
/// log time advances with the monotonic clock, so that expirations do not stall until the wall
/// clock catches up.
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
