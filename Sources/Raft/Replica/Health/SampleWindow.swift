internal import Determinism

/// The latest measurements of one duration.
struct SampleWindow: Sendable {
  private let capacity: Int
  private let maxAge: TimeSpan
  private var samples: [(value: TimeSpan, at: Instant)] = []

  init(capacity: Int, maxAge: TimeSpan) { (self.capacity, self.maxAge) = (capacity, maxAge) }

  mutating func add(_ value: TimeSpan, at now: Instant) {
    if samples.count == capacity { samples.removeFirst() }
    samples.append((value, now))
  }

  /// Nil if there are too few samples to tell one pause from a lasting delay.
  func percentile(_ percent: Int, at now: Instant) -> TimeSpan? {
    let values = samples.filter { now < $0.at + maxAge }.map(\.value).sorted()
    return values.count < 4 ? nil : values[(values.count - 1) * percent / 100]
  }
}
