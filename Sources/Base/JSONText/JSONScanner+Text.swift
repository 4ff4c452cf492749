extension JSONScanner {
  /// Reads a string value and resolves its escapes.
  public mutating func readString() throws(JSONError) -> String {
    String(decoding: try readBytes(), as: UTF8.self)
  }

  /// Reads a JSON string as UTF-8 bytes. The bytes are copied only if the string contains escapes.
  public mutating func readBytes() throws(JSONError) -> ArraySlice<UInt8> {
    try consume(UInt8(ascii: "\""), "a string")
    let start = cursor
    let run = try readUnescapedRun()
    guard text[cursor] != UInt8(ascii: "\"") else {
      return try finishString(after: run, from: start)
    }
    var unescaped = Array(run)
    while text[cursor] == UInt8(ascii: "\\") {
      cursor += 1
      try readEscape(into: &unescaped)
      unescaped += try readUnescapedRun()
    }
    return try finishString(after: unescaped[...], from: start)
  }

  /// Reads up to the next quotation mark or backslash.
  private mutating func readUnescapedRun() throws(JSONError) -> ArraySlice<UInt8> {
    let start = cursor
    guard let length = text[cursor...].withUnsafeBytes({ JSONEscapeFinder.first(in: $0, from: 0) })
    else {
      throw .truncated
    }
    cursor += length
    guard text[cursor] >= 0x20 else { throw .badEscape(at: offset) }
    return text[start..<cursor]
  }

  /// Validates `bytes` as UTF-8 and consumes the closing quote of the string that began at `start`.
  private mutating func finishString(
    after bytes: ArraySlice<UInt8>, from start: Int
  ) throws(JSONError) -> ArraySlice<UInt8> {
    if let error = bytes.withUnsafeBytes({ UTF8Text.firstError(in: $0) }) {
      throw .notUnicode(at: start + error - text.startIndex)
    }
    cursor += 1
    return bytes
  }

  /// Reads a string and decodes it as Base64, for members whose name ends in `_b64`.
  public mutating func readBase64() throws(JSONError) -> ArraySlice<UInt8> {
    skipSpace()
    let start = offset
    guard let bytes = Base64.decode(try readBytes()) else { throw .expected("Base64", at: start) }
    return bytes[...]
  }

  private mutating func readEscape(into bytes: inout [UInt8]) throws(JSONError) {
    guard cursor < text.endIndex else { throw .truncated }
    let character = text[cursor]
    cursor += 1
    switch character {
    case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"): bytes.append(character)
    case UInt8(ascii: "b"): bytes.append(0x08)
    case UInt8(ascii: "t"): bytes.append(0x09)
    case UInt8(ascii: "n"): bytes.append(0x0a)
    case UInt8(ascii: "f"): bytes.append(0x0c)
    case UInt8(ascii: "r"): bytes.append(0x0d)
    case UInt8(ascii: "u"):
      let start = offset
      var code = UInt32(try readFourDigits())
      if code & 0xfc00 == 0xd800 {
        guard text[cursor...].starts(with: [UInt8(ascii: "\\"), UInt8(ascii: "u")]) else {
          throw .notUnicode(at: start)
        }
        cursor += 2
        let low = UInt32(try readFourDigits())
        guard low & 0xfc00 == 0xdc00 else { throw .notUnicode(at: start) }
        code = 0x10000 + (code & 0x3ff) << 10 + low & 0x3ff
      }
      // A lone low surrogate is not a valid Unicode scalar.
      guard let scalar = Unicode.Scalar(code) else { throw .notUnicode(at: start) }
      bytes.append(contentsOf: UTF8.encode(scalar) ?? UTF8.encodedReplacementCharacter)
    default: throw .badEscape(at: offset - 1)
    }
  }

  private mutating func readFourDigits() throws(JSONError) -> UInt16 {
    guard text.endIndex - cursor >= 4 else { throw .truncated }
    var code: UInt16 = 0
    for _ in 0..<4 {
      guard let digit = hexDigit(text[cursor]) else { throw .badEscape(at: offset) }
      code = code << 4 | UInt16(digit)
      cursor += 1
    }
    return code
  }

  private func hexDigit(_ character: UInt8) -> UInt8? {
    switch character {
    case UInt8(ascii: "0")...UInt8(ascii: "9"): character - UInt8(ascii: "0")
    case UInt8(ascii: "a")...UInt8(ascii: "f"): character - UInt8(ascii: "a") + 10
    case UInt8(ascii: "A")...UInt8(ascii: "F"): character - UInt8(ascii: "A") + 10
    default: nil
    }
  }

  /// Reads a JSON number (RFC 8259, section 6) or a quoted number, and returns its offset and
  /// unparsed text.
  mutating func numberText() throws(JSONError) -> (start: Int, digits: String) {
    skipSpace()
    let start = offset
    if cursor < text.endIndex, text[cursor] == UInt8(ascii: "\"") {
      return (start, try readString())
    }
    let first = cursor
    if cursor < text.endIndex, text[cursor] == UInt8(ascii: "-") { cursor += 1 }
    let integerStart = cursor
    try consumeDigits()
    guard text[integerStart] != UInt8(ascii: "0") || cursor - integerStart == 1 else {
      throw .expected("a number", at: start)
    }
    if cursor < text.endIndex, text[cursor] == UInt8(ascii: ".") {
      cursor += 1
      try consumeDigits()
    }
    if cursor < text.endIndex, text[cursor] | 0x20 == UInt8(ascii: "e") {
      cursor += 1
      if cursor < text.endIndex,
        text[cursor] == UInt8(ascii: "+") || text[cursor] == UInt8(ascii: "-")
      {
        cursor += 1
      }
      try consumeDigits()
    }
    return (start, String(decoding: text[first..<cursor], as: UTF8.self))
  }

  private mutating func consumeDigits() throws(JSONError) {
    let start = cursor
    while cursor < text.endIndex, UInt8(ascii: "0")...UInt8(ascii: "9") ~= text[cursor] {
      cursor += 1
    }
    guard cursor > start else {
      if cursor == text.endIndex { throw .truncated }
      throw .expected("a digit", at: offset)
    }
  }
}
