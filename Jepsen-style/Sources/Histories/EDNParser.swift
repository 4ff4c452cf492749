/// Parses EDN (github.com/edn-format/edn), except for ratios, which histories do not use. Tags are
/// ignored.
struct EDNParser {
  private let bytes: [UInt8]
  private var position: Int

  init(_ bytes: [UInt8], from position: Int = 0) {
    self.bytes = bytes
    self.position = position
  }

  /// Whether all input is consumed. False if an unmatched closing bracket remains.
  var isAtEnd: Bool { position == bytes.count }

  /// Returns the next value, or nil at the end of the input or at an unmatched closing bracket.
  mutating func next() throws(HistorySyntaxError) -> HistoryValue? { try next(depth: 0) }

  // Returns nil at the end of the input or at a closing bracket.
  private mutating func next(depth: Int) throws(HistorySyntaxError) -> HistoryValue? {
    while let byte = peek() {
      if byte.isBlank || byte == UInt8(ascii: ",") {
        position += 1
      } else if byte == UInt8(ascii: ";") {
        while let byte = peek(), byte != UInt8(ascii: "\n") { position += 1 }
      } else if byte == UInt8(ascii: "#"), peek(1) == UInt8(ascii: "_") {
        position += 2
        guard try value(depth: depth + 1) != nil else {
          throw HistorySyntaxError("#_ before nothing")
        }
      } else {
        return try value(depth: depth)
      }
    }
    return nil
  }

  private func peek(_ ahead: Int = 0) -> UInt8? {
    position + ahead < bytes.count ? bytes[position + ahead] : nil
  }

  private mutating func value(depth: Int) throws(HistorySyntaxError) -> HistoryValue? {
    guard depth <= Limits.nesting else {
      throw HistorySyntaxError("more than \(Limits.nesting) values inside each other")
    }
    guard let byte = peek() else { return nil }
    switch byte {
    case UInt8(ascii: "}"), UInt8(ascii: "]"), UInt8(ascii: ")"): return nil
    case UInt8(ascii: "["): return .list(try items(until: UInt8(ascii: "]"), depth: depth))
    case UInt8(ascii: "("): return .list(try items(until: UInt8(ascii: ")"), depth: depth))
    case UInt8(ascii: "{"): return .map(try entries(depth: depth))
    case UInt8(ascii: "\""): return .text(try string())
    case UInt8(ascii: "#"):
      if peek(1) == UInt8(ascii: "{") {
        position += 1
        return .list(try items(until: UInt8(ascii: "}"), depth: depth))
      }
      _ = token()
      guard let tagged = try next(depth: depth + 1) else {
        throw HistorySyntaxError("a tag before nothing")
      }
      return tagged
    default: return try atom()
    }
  }

  private mutating func items(
    until closing: UInt8, depth: Int
  ) throws(HistorySyntaxError) -> [HistoryValue] {
    position += 1
    var items: [HistoryValue] = []
    while let item = try next(depth: depth + 1) { items.append(item) }
    guard peek() == closing else { throw HistorySyntaxError("a bracket is missing") }
    position += 1
    return items
  }

  private mutating func entries(depth: Int) throws(HistorySyntaxError) -> [HistoryValue.Entry] {
    let flat = try items(until: UInt8(ascii: "}"), depth: depth)
    guard flat.count.isMultiple(of: 2) else {
      throw HistorySyntaxError("a map key without a value")
    }
    return stride(from: 0, to: flat.count, by: 2).map { .init(flat[$0], flat[$0 + 1]) }
  }

  // Parses a string literal up to the first unescaped quote. Escape sequences are those of JSON and
  // Java.
  private mutating func string() throws(HistorySyntaxError) -> String {
    position += 1
    var text: [UInt8] = []
    while let byte = peek() {
      position += 1
      switch byte {
      case UInt8(ascii: "\""):
        guard let string = String(validating: text, as: UTF8.self) else {
          throw HistorySyntaxError("a string that is not UTF-8")
        }
        return string
      case UInt8(ascii: "\\"): text.append(contentsOf: Array(try escaped().utf8))
      default: text.append(byte)
      }
    }
    throw HistorySyntaxError("a string never ends")
  }

  private mutating func escaped() throws(HistorySyntaxError) -> Character {
    guard let byte = peek() else { throw HistorySyntaxError("a string never ends") }
    position += 1
    switch byte {
    case UInt8(ascii: "n"): return "\n"
    case UInt8(ascii: "t"): return "\t"
    case UInt8(ascii: "r"): return "\r"
    case UInt8(ascii: "b"): return "\u{8}"
    case UInt8(ascii: "f"): return "\u{c}"
    case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"):
      return Character(UnicodeScalar(byte))
    case UInt8(ascii: "u"):
      let digits = bytes[position..<min(position + 4, bytes.count)]
      guard digits.count == 4,
        let code = UInt32(String(decoding: digits, as: UTF8.self), radix: 16),
        let scalar = UnicodeScalar(code)
      else { throw HistorySyntaxError("a \\u escape that names no character") }
      position += 4
      return Character(scalar)
    default: throw HistorySyntaxError("an escape that EDN does not know")
    }
  }

  private mutating func token() -> String {
    let start = position
    // Skip the token's first byte, or two bytes if it starts with a backslash. A backslash begins a
    // character literal, whose next byte belongs to the token even if it is a delimiter such as a
    // bracket.
    position = min(position + (peek() == UInt8(ascii: "\\") ? 2 : 1), bytes.count)
    while let byte = peek(), !byte.isBlank, !Self.delimiters.contains(byte) { position += 1 }
    return String(decoding: bytes[start..<position], as: UTF8.self)
  }

  private static let delimiters = Array(",;\"()[]{}".utf8)

  private mutating func atom() throws(HistorySyntaxError) -> HistoryValue {
    let word = token()
    switch word {
    case "nil": return .null
    case "true": return .boolean(true)
    case "false": return .boolean(false)
    default: break
    }
    if word.first == ":" {
      guard word.count > 1 else { throw HistorySyntaxError("a keyword without a name") }
      return .keyword(String(word.dropFirst()))
    }
    guard let first = word.utf8.first else { throw HistorySyntaxError("an empty word") }
    let signed = first == UInt8(ascii: "-") || first == UInt8(ascii: "+")
    if first.isDigit || (signed && word.utf8.dropFirst().first?.isDigit == true) {
      return try number(word)
    }
    // Symbols and characters have no special meaning in a history, so keep them as text.
    return .text(word)
  }

  private func number(_ word: String) throws(HistorySyntaxError) -> HistoryValue {
    let isExact = word.last == "N" || word.last == "M"
    let digits = isExact ? String(word.dropLast()) : word
    if let integer = Int64(digits) { return .integer(integer) }
    guard digits.utf8.contains(where: { !$0.isDigit && $0 != UInt8(ascii: "-") }),
      let decimal = Double(digits), decimal.isFinite
    else { throw HistorySyntaxError("\(word.prefix(40)) is not a number of 64 bits") }
    return .decimal(decimal)
  }
}
