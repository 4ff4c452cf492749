/// The fault that `AddressFaultScenario` injects in a round.
package enum AddressFaultKind: String, CaseIterable, Sendable {
  /// An operator moves one address.
  case move
  case sick, kill, link, freeze
  case oneWay = "one-way"
  /// Forces a leader change. Successive rounds take turns transferring leadership, killing the
  /// leader and suspending it.
  case leader
  /// Two of the five nodes fail, which still leaves a quorum. On a third node, the service's health
  /// check fails.
  case several

  /// Returns the maximum allowed median and 99th percentile of the downtime, in milliseconds.
  func bounds(sublease: UInt64, checkInterval: UInt64) -> (median: UInt64, high: UInt64) {
    switch self {
    // A move takes up to 33 ms when the five nodes share two 2 GHz cores.
    case .move: (40, 100)
    case .sick: (checkInterval + 30, .max)
    case .kill: (100, 400)
    case .freeze: (sublease + 100, .max)
    case .leader: (0, 0)
    case .link, .oneWay, .several: (.max, .max)
    }
  }
}
