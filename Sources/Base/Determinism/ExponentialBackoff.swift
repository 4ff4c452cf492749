/// Exponential backoff with jitter, so that nodes that lost the same peer do not reconnect in
/// lockstep.
package struct ExponentialBackoff: Sendable {
  private let minDelay: TimeSpan
  private let maxDelay: TimeSpan
  private var current: TimeSpan

  package init(from minDelay: TimeSpan, to maxDelay: TimeSpan) {
    self.minDelay = minDelay
    self.maxDelay = maxDelay
    current = minDelay
  }

  /// Returns a random delay of 50% to 100% of the current backoff interval, then doubles the
  /// interval.
  package mutating func next(_ random: inout SeededRandom) -> TimeSpan {
    let delay = random.span(from: current / 2, to: current)
    current = min(maxDelay, current * 2)
    return delay
  }

  /// Returns to the minimum delay after a success.
  package mutating func reset() { current = minDelay }

  /// Jumps to the maximum delay. Used after a rejection that only an operator can resolve.
  package mutating func useMaxDelay() { current = maxDelay }
}
