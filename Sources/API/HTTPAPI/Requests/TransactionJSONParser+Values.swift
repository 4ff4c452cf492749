internal import BinaryCodec
internal import ClientProtocol
internal import JSONText

extension TransactionJSONParser {
  /// Reads an object, calling `body` with each field name. `body` reads the value, or returns false
  /// for an unknown field.
  mutating func object(
    _ body: (inout TransactionJSONParser, String) throws(TransactionParseError) -> Bool
  ) throws(TransactionParseError) {
    try scan { scanner throws(JSONError) in try scanner.beginObject() }
    while let name = try scan({ scanner throws(JSONError) in try scanner.nextMember() }) {
      guard try body(&self, name) else { throw .badRequest("unknown field '\(name)'") }
    }
  }

  mutating func array(
    _ body: (inout TransactionJSONParser) throws(TransactionParseError) -> Void
  ) throws(TransactionParseError) {
    try scan { scanner throws(JSONError) in try scanner.beginArray() }
    while try scan({ scanner throws(JSONError) in try scanner.nextElement() }) { try body(&self) }
  }

  mutating func number() throws(TransactionParseError) -> UInt64 {
    try scan { scanner throws(JSONError) in try scanner.readUInt64() }
  }

  mutating func number(_ name: String, atMost limit: UInt32) throws(TransactionParseError) -> UInt32
  {
    let number = try number()
    guard number >= 1, number <= limit else {
      throw .badRequest("\(name) must be between 1 and \(limit)")
    }
    return UInt32(number)
  }

  mutating func flag() throws(TransactionParseError) -> Bool {
    try scan { scanner throws(JSONError) in try scanner.readBool() }
  }

  mutating func text() throws(TransactionParseError) -> String {
    try scan { scanner throws(JSONError) in try scanner.readString() }
  }

  mutating func bytes() throws(TransactionParseError) -> Bytes {
    try scan { scanner throws(JSONError) in try scanner.readBytes() }
  }

  mutating func base64() throws(TransactionParseError) -> Bytes {
    try scan { scanner throws(JSONError) in try scanner.readBase64() }
  }

  private mutating func scan<Value>(
    _ body: (inout JSONScanner) throws(JSONError) -> Value
  ) throws(TransactionParseError) -> Value {
    do throws(JSONError) { return try body(&scanner) } catch { throw .json(error) }
  }
}
