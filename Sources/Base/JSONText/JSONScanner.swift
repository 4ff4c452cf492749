/// A pull parser that reads untrusted JSON value by value, without building a tree.
///
/// Each call returns a value of the expected type or throws a `JSONError`:
///
///     try scanner.beginObject()
///     while let name = try scanner.nextMember() {
///       if name == "limit" { limit = try scanner.readUInt64() } else { try scanner.skipValue() }
///     }
///     try scanner.finish()
public struct JSONScanner: Sendable {
  /// The maximum nesting depth; each level uses one bit of `firstItemMask`. The API's deepest
  /// documents, nested transactions, need 32.
  public static let depthLimit = 64

  /// The type of a JSON value, determined from its first byte.
  public enum Kind: Hashable, Sendable { case object, array, string, number, flag, null }

  let text: ArraySlice<UInt8>
  var cursor: Int
  private var depth = 0
  /// Has one bit per nesting depth. Bit n is set while the object or array at depth n has had no
  /// item read yet, in which case no comma precedes the next item.
  private var firstItemMask: UInt64 = 0

  public init(_ text: ArraySlice<UInt8>) {
    self.text = text
    cursor = text.startIndex
  }
  public init(_ text: [UInt8]) { self.init(text[...]) }

  /// The kind of the next value.
  public mutating func peek() throws(JSONError) -> Kind {
    skipSpace()
    guard cursor < text.endIndex else { throw .truncated }
    switch text[cursor] {
    case UInt8(ascii: "{"): return .object
    case UInt8(ascii: "["): return .array
    case UInt8(ascii: "\""): return .string
    case UInt8(ascii: "-"), UInt8(ascii: "0")...UInt8(ascii: "9"): return .number
    case UInt8(ascii: "t"), UInt8(ascii: "f"): return .flag
    case UInt8(ascii: "n"): return .null
    default: throw .expected("a value", at: offset)
    }
  }

  /// Enters an object; iterate it with `nextMember`. Throws if the next value is not an object or
  /// is nested too deeply.
  public mutating func beginObject() throws(JSONError) {
    try consume(UInt8(ascii: "{"), "an object")
    try descend()
  }

  /// Enters an array; iterate it with `nextElement`. Throws if the next value is not an array or is
  /// nested too deeply.
  public mutating func beginArray() throws(JSONError) {
    try consume(UInt8(ascii: "["), "an array")
    try descend()
  }

  /// Returns the name of the object's next member, or nil at the end of the object. The caller must
  /// then read or skip that member's value.
  public mutating func nextMember() throws(JSONError) -> String? {
    guard try advance(closing: UInt8(ascii: "}"), "a comma or a closing brace") else { return nil }
    let name = try readString()
    try consume(UInt8(ascii: ":"), "a colon")
    return name
  }

  /// Whether the array has another element, which must be read or skipped next.
  public mutating func nextElement() throws(JSONError) -> Bool {
    try advance(closing: UInt8(ascii: "]"), "a comma or a closing bracket")
  }

  /// Reads the JSON literal `true` or `false`.
  public mutating func readBool() throws(JSONError) -> Bool {
    skipSpace()
    if consumeLiteral("true") { return true }
    if consumeLiteral("false") { return false }
    throw .expected("true or false", at: offset)
  }

  /// Consumes the next value and returns true if it is `null`. Otherwise leaves it unread and
  /// returns false.
  public mutating func readNull() throws(JSONError) -> Bool {
    guard try peek() == .null else { return false }
    guard consumeLiteral("null") else { throw .expected("null", at: offset) }
    return true
  }

  /// Reads an unsigned integer. A string of digits is also accepted, because many encoders quote
  /// 64-bit numbers to avoid rounding.
  public mutating func readUInt64() throws(JSONError) -> UInt64 {
    let (start, digits) = try numberText()
    guard let number = UInt64(digits), !digits.hasPrefix("+") else {
      throw .outOfRange(at: start)
    }
    return number
  }

  /// Reads a signed integer, which may be quoted.
  public mutating func readInt() throws(JSONError) -> Int {
    let (start, digits) = try numberText()
    guard let number = Int(digits), !digits.hasPrefix("+") else { throw .outOfRange(at: start) }
    return number
  }

  /// Reads any JSON number, rounded to the nearest `Double`.
  public mutating func readDouble() throws(JSONError) -> Double {
    guard try peek() == .number else { throw .expected("a number", at: offset) }
    let (start, digits) = try numberText()
    guard let number = Double(digits) else { throw .outOfRange(at: start) }
    return number
  }

  /// Skips one value of any type and returns its text without copying.
  @discardableResult
  public mutating func skipValue() throws(JSONError) -> ArraySlice<UInt8> {
    switch try peek() {
    case .object:
      let start = cursor
      try beginObject()
      while try nextMember() != nil { try skipValue() }
      return text[start..<cursor]
    case .array:
      let start = cursor
      try beginArray()
      while try nextElement() { try skipValue() }
      return text[start..<cursor]
    case .string:
      let start = cursor
      _ = try readBytes()
      return text[start..<cursor]
    case .number:
      let start = cursor
      _ = try numberText()
      return text[start..<cursor]
    case .flag:
      let start = cursor
      _ = try readBool()
      return text[start..<cursor]
    case .null:
      let start = cursor
      guard try readNull() else { throw .expected("null", at: offset) }
      return text[start..<cursor]
    }
  }

  /// Throws if anything but whitespace follows the document.
  public mutating func finish() throws(JSONError) {
    guard isAtEnd() else { throw .trailing(at: offset) }
  }

  /// Skips whitespace, and returns whether that was the rest of the text.
  package mutating func isAtEnd() -> Bool {
    skipSpace()
    return cursor == text.endIndex
  }

  /// Bytes read so far.
  public var offset: Int { cursor - text.startIndex }

  mutating func skipSpace() {
    while cursor < text.endIndex {
      switch text[cursor] {
      case 0x20, 0x09, 0x0a, 0x0d: cursor += 1
      default: return
      }
    }
  }

  mutating func consume(_ byte: UInt8, _ expected: String) throws(JSONError) {
    skipSpace()
    guard cursor < text.endIndex else { throw .truncated }
    guard text[cursor] == byte else { throw .expected(expected, at: offset) }
    cursor += 1
  }

  private mutating func consumeLiteral(_ word: StaticString) -> Bool {
    let characters = UnsafeBufferPointer(start: word.utf8Start, count: word.utf8CodeUnitCount)
    guard text[cursor...].starts(with: characters) else { return false }
    cursor += characters.count
    return true
  }

  private mutating func descend() throws(JSONError) {
    guard depth < Self.depthLimit else { throw .tooDeep(at: offset) }
    firstItemMask |= 1 << UInt64(depth)
    depth += 1
  }

  /// Moves to the next item of the innermost object or array. Returns false after consuming its
  /// closing `bracket`.
  private mutating func advance(
    closing bracket: UInt8, _ expected: String
  ) throws(JSONError) -> Bool {
    precondition(depth > 0, "JSONScanner: no container is open at byte \(offset)")
    skipSpace()
    guard cursor < text.endIndex else { throw .truncated }
    let bit: UInt64 = 1 << UInt64(depth - 1)
    if text[cursor] == bracket {
      cursor += 1
      firstItemMask &= ~bit
      depth -= 1
      return false
    }
    if firstItemMask & bit != 0 {
      firstItemMask &= ~bit
    } else {
      try consume(UInt8(ascii: ","), expected)
    }
    return true
  }
}
