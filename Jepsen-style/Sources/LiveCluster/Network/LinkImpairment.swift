/// The network faults on one direction of the link between two nodes.
package struct LinkImpairment: Hashable, Sendable {
  /// Whether all traffic is blocked.
  package var isCut = false
  /// The fixed delay, in milliseconds.
  package var delay: UInt64 = 0
  /// The maximum additional random delay, in milliseconds.
  package var jitter: UInt64 = 0
  /// The probability of packet loss, in parts per thousand. `duplication` and `reordering` use the
  /// same unit.
  package var loss: UInt64 = 0
  package var duplication: UInt64 = 0
  package var reordering: UInt64 = 0
  package var bytesPerSecond: UInt64?

  package init() {}

  package static let none = LinkImpairment()

  /// Combines two impairments. Delays are added together. For every other setting, the more severe
  /// value is used.
  package func combining(_ other: LinkImpairment) -> LinkImpairment {
    var sum = self
    sum.isCut = isCut || other.isCut
    sum.delay += other.delay
    sum.jitter = max(jitter, other.jitter)
    sum.loss = max(loss, other.loss)
    sum.duplication = max(duplication, other.duplication)
    sum.reordering = max(reordering, other.reordering)
    sum.bytesPerSecond =
      switch (bytesPerSecond, other.bytesPerSecond) {
      case (let a?, let b?): min(a, b)
      case (let a, let b): a ?? b
      }
    return sum
  }
}
