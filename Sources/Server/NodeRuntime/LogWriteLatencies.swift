internal import Determinism
internal import Synchronization

/// A thread-safe histogram of the time to write and sync each batch of entries.
final class LogWriteLatencies: Sendable {
  private let times = Mutex(DurationHistogram())

  var all: DurationHistogram { times.withLock { $0 } }

  func record(_ span: TimeSpan) { times.withLock { $0.record(span) } }
}
