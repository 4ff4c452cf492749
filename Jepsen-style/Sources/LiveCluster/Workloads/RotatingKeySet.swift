internal import Synchronization

/// Provides a workload's keys. Only a few keys are in use at a time, so that clients contend for
/// them. The keys are replaced regularly to keep each key's history small enough to check.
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

  /// Returns the keys currently in use. Each call counts as one operation, and the keys are
  /// replaced every `lifetime` operations.
  func keys() -> [String] {
    group(operations.add(1, ordering: .relaxed).oldValue / lifetime)
  }

  /// Returns a unique value to write.
  func nextValue() -> Int64 { values.add(1, ordering: .relaxed).newValue }

  /// All keys used so far, with one array for each set of keys that were in use together.
  var groups: [[String]] {
    (0...operations.load(ordering: .relaxed) / lifetime).map(group)
  }

  private func group(_ number: Int) -> [String] {
    (0..<width).map { "\(prefix)/\(number)/\($0)" }
  }
}
