internal import Synchronization

/// The total entry bytes appended since startup. Used to keep snapshot writes ahead of the log's
/// growth.
final class LogGrowthCounter: Sendable {
  private let total = Atomic<UInt64>(0)

  var bytes: UInt64 { total.load(ordering: .relaxed) }

  func add(_ bytes: Int) { total.wrappingAdd(UInt64(bytes), ordering: .relaxed) }
}
