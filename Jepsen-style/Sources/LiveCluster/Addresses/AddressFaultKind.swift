/// What `AddressFaultTrial` does in one round.
package enum AddressFaultKind: String, CaseIterable, Sendable {
  /// An operator moves one address.
  case move
  case sick, kill, link, freeze
  case oneWay = "one-way"
  /// The leader hands over, is killed or freezes, in turn.
  case leader
  /// Two nodes fail, which is all that five tolerate, and the service of a third.
  case several

  /// The promised median and 99th percentile of the gaps, in milliseconds.
  func bounds(sublease: UInt64, checkInterval: UInt64) -> (median: UInt64, high: UInt64) {
    switch self {
    case .move: (20, 100)
    case .sick: (checkInterval + 30, .max)
    case .kill: (100, 400)
    case .freeze: (sublease + 100, .max)
    case .leader: (0, 0)
    case .link, .oneWay, .several: (.max, .max)
    }
  }
}
