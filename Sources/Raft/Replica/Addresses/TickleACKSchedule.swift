internal import Determinism
internal import NetworkTypes

/// Schedules tickle ACKs: TCP segments that make clients of the previous virtual IP holder detect
/// their dead connections. Each is sent three times, because packets get lost, especially in a
/// burst.
struct TickleACKSchedule: Sendable {
  private let chunks: [[Flow]]
  private var due: [Instant]

  /// Creates an empty schedule.
  init() {
    chunks = []
    due = []
  }

  /// Schedules three rounds of tickle ACKs. The first is immediate. The second follows after 50 ms,
  /// in case the first overflowed a packet queue. The third follows after 600 ms, in case the
  /// client replied to the previous virtual IP holder: Linux responds to invalid segments only once
  /// per 500 ms (`tcp_invalid_ratelimit` in ip-sysctl).
  init(_ chunks: [[Flow]], at now: Instant) {
    self.chunks = chunks
    due = chunks.isEmpty ? [] : [now, now + .milliseconds(50), now + .milliseconds(600)]
  }

  var nextDeadline: Instant { due.first ?? .distantFuture }

  /// Returns the connections due for a tickle ACK, in message-sized batches.
  mutating func takeDue(at now: Instant) -> [[Flow]] {
    guard now >= nextDeadline else { return [] }
    due.removeFirst()
    return chunks
  }
}
