import Histories

extension History {
  /// Parses a history in Jepsen's log format, without the line prefix and with spaces for tabs.
  static func fromLog(_ lines: String) throws -> History {
    let log = lines.split(separator: "\n").map { "INFO  jepsen.util - \($0)\n" }.joined()
    return try History(reading: Array(log.utf8))
  }

  /// Parses sequential operations, one per line: `process :function argument → result`. The result
  /// `?` means an unknown outcome.
  static func sequence(_ lines: String) throws -> History {
    let events = lines.split(separator: "\n").map { line -> String in
      let halves = line.split(separator: "→", maxSplits: 1).map { $0.split(separator: " ") }
      let head = halves[0][..<2].joined(separator: " :invoke ")
      let outcome = halves[1].joined(separator: " ")
      let argument = halves[0].dropFirst(2).joined(separator: " ")
      let eventType = outcome == "?" ? ":info" : outcome == "fail" ? ":fail" : ":ok"
      let result = eventType == ":ok" ? outcome : argument
      return "\(head) \(argument)\n\(halves[0][0]) \(eventType) \(halves[0][1]) \(result)"
    }
    return try fromLog(events.joined(separator: "\n"))
  }
}
