import Determinism

@testable import Histories

/// Generates random events that the given format can represent without loss.
struct RandomEventGenerator {
  private var random: SeededRandom
  private let format: HistoryFormat

  init(seed: UInt64, format: HistoryFormat) {
    random = SeededRandom(seed: seed)
    self.format = format
  }

  mutating func next() -> HistoryEvent {
    let kinds = HistoryEvent.Kind.allCases
    let kind = kinds[Int(random.below(UInt64(kinds.count)))]
    let isLog = format == .jepsenLog
    // Jepsen's log format parses a keyword value of an info or fail event as the error reason.
    let argument = isLog && (kind == .info || kind == .fail) ? .integer(1) : value(depth: 3)
    return HistoryEvent(
      process: random.chance(1, in: 8) ? .nemesis : .client(Int64(random.below(20)) - 2),
      kind: kind, function: ["read", "write", "cas"][Int(random.below(3))],
      key: !isLog && random.chance(1, in: 2) ? value(depth: 1, isKey: true) : nil, value: argument,
      time: random.chance(1, in: 2) ? random.below(1 << 62) : nil,
      error: kind == .info && random.chance(1, in: 2) ? "timed-out" : nil)
  }

  func events(_ count: Int) -> [HistoryEvent] {
    var copy = self
    return (0..<count).map { _ in copy.next() }
  }

  private mutating func value(depth: Int, isKey: Bool = false) -> HistoryValue {
    switch random.below(depth > 0 ? 8 : 6) {
    case 0: return isKey ? .integer(1) : .null
    case 1: return .boolean(random.chance(1, in: 2))
    case 2: return .integer(Int64(bitPattern: random.next()) >> Int64(random.below(63)))
    case 3: return .decimal(Double(Int64(bitPattern: random.next())) / 1024 + 0.5)
    case 4: return .text(text())
    case 5: return format == .ndjson ? .text(text()) : .keyword("word-\(random.below(9))")
    case 6: return .list((0..<random.below(4)).map { _ in value(depth: depth - 1) })
    default:
      return .map(
        (0..<random.below(3)).map { index in
          HistoryValue.Entry(.text("k\(index)"), value(depth: depth - 1))
        })
    }
  }

  private mutating func text() -> String {
    let letters: [Character] = ["a", "é", "\"", "\\", "\n", "\t", "{", "]", ";", ",", " ", "🦀"]
    return String(
      (0..<random.below(6)).map { _ in letters[Int(random.below(UInt64(letters.count)))] })
  }
}
