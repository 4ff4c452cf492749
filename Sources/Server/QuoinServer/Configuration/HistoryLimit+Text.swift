import Determinism
import Replica

extension HistoryLimit {
  static let expected =
    """
    an age such as 24h or 30m, a number of revisions such as 1000000, both separated by a \
    comma, or all
    """

  /// What `history.keep` says; nil: it cannot be understood.
  init?(words: [String]) {
    self.init()
    guard words != ["all"] else { return }
    for word in words {
      if let count = UInt64(word), count <= 1 << 40, revisions == nil {
        revisions = count
      } else if let span = Self.age(word), age == nil {
        age = span
      } else {
        return nil
      }
    }
  }

  static func age(_ word: String) -> TimeSpan? {
    let text = DurationText(word.dropFirst(word.hasPrefix("+") ? 1 : 0))
    guard let unit = text.unit, unit != .milliseconds, let count = text.integer,
      (1...36_500).contains(count)
    else { return nil }
    return .milliseconds(count * unit.rawValue)
  }
}
