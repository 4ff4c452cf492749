internal import Determinism
internal import RaftTypes

/// The time that a leader gives to its entries.
///
/// It is the machine's date where that is ahead. Where log time is ahead, because a machine with a
/// wrong date has led, it goes on by the monotonic clock: whatever waits for log time to pass waits
/// no longer than it should, and nobody has to wait until the dates have caught up.
struct LogClock: Sendable {
  private var start = Instant(nanoseconds: 0)
  private var time = LogTime.zero

  /// - Parameter last: the time of an entry that the log has already.
  mutating func read(at now: Instant, date: LogTime, last: LogTime) -> LogTime {
    let passed = LogTime(milliseconds: time.milliseconds + now.since(start).milliseconds)
    let known = max(date, last)
    guard known > passed || time == .zero else { return passed }
    (start, time) = (now, known)
    return known
  }
}
