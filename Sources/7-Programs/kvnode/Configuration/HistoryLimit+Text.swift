import Determinism
import Replica

extension HistoryLimit {
  static let expected =
    "an age such as 24h or 30m, a number of revisions such as 1000000, both with a comma, or all"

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
    let units: [Character: UInt64] = ["s": 1, "m": 60, "h": 3600, "d": 86_400]
    guard let unit = word.last.flatMap({ units[$0] }), let count = UInt64(word.dropLast()),
      count > 0, count <= 36_500
    else { return nil }
    return .seconds(count * unit)
  }
}
