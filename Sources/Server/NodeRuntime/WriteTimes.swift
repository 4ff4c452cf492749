internal import Determinism
internal import Synchronization

/// How long the storage thread took to write and sync each group of entries; the loop reads it.
final class WriteTimes: Sendable {
  private let times = Mutex(TurnTimes())

  var all: TurnTimes { times.withLock { $0 } }

  func record(_ span: TimeSpan) { times.withLock { $0.record(span) } }
}
