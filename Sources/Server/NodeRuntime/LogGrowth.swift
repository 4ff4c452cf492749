internal import Synchronization

/// How many bytes of entries the storage thread has appended since the start; a snapshot must be
/// written faster than that.
final class LogGrowth: Sendable {
  private let total = Atomic<UInt64>(0)

  var bytes: UInt64 { total.load(ordering: .relaxed) }

  func add(_ bytes: Int) { total.wrappingAdd(UInt64(bytes), ordering: .relaxed) }
}
