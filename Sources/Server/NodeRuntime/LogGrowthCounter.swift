internal import Synchronization

/// Counts the bytes appended to the Raft log since startup. `BackgroundThrottle` uses the count to
/// speed up snapshot writes when the log grows quickly.
final class LogGrowthCounter: Sendable {
  private let total = Atomic<UInt64>(0)

  var bytes: UInt64 { total.load(ordering: .relaxed) }

  func add(_ bytes: Int) { total.wrappingAdd(UInt64(bytes), ordering: .relaxed) }
}
