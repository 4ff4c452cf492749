internal import NIOCore

/// Rate-limits 429 responses by queuing the connections that are waiting for one.
///
/// A rejection costs both sides about as much as a small request, so clients that are rejected and
/// retry immediately would take the CPU from admitted requests. Only a limited number of rejections
/// is therefore sent per interval. The rest wait in FIFO order: about one second under steady
/// overload, which matches `Retry-After`.
struct OverloadResponseThrottle {
  private var waiting = CircularBuffer<ClientConnection>()
  private var sentInInterval = 0

  /// The rate-limiting interval. In each one, at least 1/`intervalsToDrain` of the queued
  /// rejections are sent, which bounds their delay.
  static let interval = TimeAmount.milliseconds(10)
  private static let intervalsToDrain = 100

  var count: Int { waiting.count }

  /// Returns whether a rejection may be sent now without overtaking a queued one.
  /// - Parameter rate: The number of rejections allowed per interval.
  mutating func tryAcquire(_ rate: Int) -> Bool {
    guard waiting.isEmpty, sentInInterval < rate else { return false }
    sentInInterval += 1
    return true
  }

  mutating func append(_ connection: ClientConnection) { waiting.append(connection) }

  /// Starts a new interval and returns the connections whose rejections are now due.
  mutating func advanceInterval(_ rate: Int) -> [ClientConnection] {
    sentInInterval = 0
    let due = max(rate, waiting.count / Self.intervalsToDrain)
    return dequeue(due)
  }

  /// Dequeues all connections, for shutdown.
  mutating func removeAll() -> [ClientConnection] { dequeue(waiting.count) }

  private mutating func dequeue(_ wanted: Int) -> [ClientConnection] {
    let count = min(wanted, waiting.count)
    let taken = Array(waiting.prefix(count))
    waiting.removeFirst(count)
    return taken
  }

  /// Whether the queue is empty and no rejection was sent in this interval. If so, the
  /// rate-limiting timer can stop.
  var isIdle: Bool { waiting.isEmpty && sentInInterval == 0 }
}
