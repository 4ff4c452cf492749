internal import Synchronization

/// Provides a workload's keys. Few are active at a time, so that clients contend, and they are
/// replaced regularly to keep each key's history small enough to check.
final class RotatingKeySet: Sendable {
  private let prefix: String
  private let width: Int
  private let lifetime: Int
  private let operations = Atomic<Int>(0)
  private let values = Atomic<Int64>(0)

  init(_ prefix: String, width: Int, lifetime: Int) {
    self.prefix = prefix
    self.width = width
    self.lifetime = lifetime
  }

  /// Counts one operation and returns the currently active keys.
  func keys() -> [String] {
    group(operations.add(1, ordering: .relaxed).oldValue / lifetime)
  }

  /// Returns a unique value to write.
  func nextValue() -> Int64 { values.add(1, ordering: .relaxed).newValue }

  /// All key groups used so far.
  var groups: [[String]] {
    (0...operations.load(ordering: .relaxed) / lifetime).map(group)
  }

  private func group(_ number: Int) -> [String] {
    (0..<width).map { "\(prefix)/\(number)/\($0)" }
  }
}
