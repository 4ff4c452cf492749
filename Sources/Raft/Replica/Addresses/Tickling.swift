internal import Determinism
internal import NetworkTypes

/// The clients of an earlier holder that must be told. Each is told three times, because packets
/// get lost, most of all in a burst.
struct Tickling: Sendable {
  private let pieces: [[Flow]]
  private var due: [Instant]

  /// Nobody is to be told.
  init() {
    pieces = []
    due = []
  }

  /// At once; again when a burst that overran a queue is over; and after 600 ms, when a client
  /// whose first answer went to the old holder may answer again: Linux answers stray packets of a
  /// connection only once in 500 ms (tcp_invalid_ratelimit of ip-sysctl).
  init(_ pieces: [[Flow]], at now: Instant) {
    self.pieces = pieces
    due = pieces.isEmpty ? [] : [now, now + .milliseconds(50), now + .milliseconds(600)]
  }

  /// When some are to be told.
  var nextDeadline: Instant { due.first ?? .distantFuture }

  /// Whom to tell now, in pieces that one message takes.
  mutating func pass(at now: Instant) -> [[Flow]] {
    guard now >= nextDeadline else { return [] }
    due.removeFirst()
    return pieces
  }
}
