import Determinism

/// The clients that have recently sent this node a duration without a unit.
struct BareDurationSenders {
  /// How long a sender is remembered: long enough to notice a nightly job.
  static let memory = TimeSpan.seconds(86_400)
  /// The maximum number of senders remembered: as many as an error message can list per node.
  static let capacity = 5

  /// The latest comes first.
  private var senders: [(name: String, time: Instant)] = []

  /// - Returns: Whether no sender was remembered before.
  mutating func record(_ sender: String, at now: Instant) -> Bool {
    let isFirst = senders.first.map { now.since($0.time) >= Self.memory } ?? true
    senders = [(sender, now)] + senders.filter { $0.name != sender }.prefix(Self.capacity - 1)
    return isFirst
  }

  /// Empty if there are none.
  func summary(at now: Instant) -> String {
    senders.filter { now.since($0.time) < Self.memory }
      .map { "\($0.name) (\(now.since($0.time).milliseconds / 1000) s ago)" }
      .joined(separator: ", ")
  }
}
