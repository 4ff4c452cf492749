import Determinism
import Replica

extension HistoryRetentionLimit {
  static let expected =
    """
    an age such as 24h or 30m, a number of revisions such as 1000000, both separated by a \
    comma, or all
    """

  /// Parses `history.keep`. Returns nil if it is invalid.
  init?(items: [String]) {
    self.init()
    guard items != ["all"] else { return }
    for item in items {
      if let count = UInt64(item), count <= 1 << 40, revisions == nil {
        revisions = count
      } else if let span = Self.age(item), age == nil {
        age = span
      } else {
        return nil
      }
    }
  }

  static func age(_ item: String) -> TimeSpan? {
    let text = DurationText(item.dropFirst(item.hasPrefix("+") ? 1 : 0))
    guard let unit = text.unit, unit != .milliseconds,
      let length = text.milliseconds(defaultUnit: unit),
      (1000...36_500 * DurationText.Unit.days.rawValue).contains(length)
    else { return nil }
    return .milliseconds(length)
  }
}
