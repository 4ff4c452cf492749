/// Writes one compact JSON document as UTF-8.
///
/// Commas are inserted automatically. The caller must close every container and call `name` before
/// each value in an object. Names are string literals and are not escaped.
public struct JSONWriter: Sendable {
  /// The document so far.
  public private(set) var bytes: [UInt8]
  private var needsComma = false

  /// - Parameter capacity: the number of bytes to reserve initially. The buffer grows as needed.
  public init(capacity: Int = 256) {
    bytes = []
    bytes.reserveCapacity(capacity)
  }

  /// Starts a new document in the same buffer.
  public mutating func removeAll() {
    bytes.removeAll(keepingCapacity: true)
    needsComma = false
  }

  /// Returns the document so far, and continues it in a new buffer.
  package mutating func takeBytes() -> [UInt8] { exchange(&bytes, with: []) }

  /// Opens an object. Each `begin` call must be balanced by the matching `end` call.
  public mutating func beginObject() { open(UInt8(ascii: "{")) }
  public mutating func endObject() { close(UInt8(ascii: "}")) }
  public mutating func beginArray() { open(UInt8(ascii: "[")) }
  public mutating func endArray() { close(UInt8(ascii: "]")) }

  /// Writes the name of an object member. The caller must write its value next.
  public mutating func name(_ name: StaticString) { self.name(name, suffix: "") }

  /// Writes the number in decimal. Many parsers keep only 53 bits; use `value(hexadecimal:)` for
  /// values that must not be rounded.
  public mutating func value(_ number: UInt64) {
    appendSeparator()
    append(decimal: number)
  }

  /// Writes a signed integer in decimal.
  public mutating func value(_ number: Int) {
    appendSeparator()
    if number < 0 { bytes.append(UInt8(ascii: "-")) }
    append(decimal: UInt64(number.magnitude))
  }

  /// Writes the shortest representation that round-trips. Infinities and NaN, which JSON lacks, are
  /// written as null.
  public mutating func value(_ number: Double) {
    guard number.isFinite else { return null() }
    appendSeparator()
    bytes.append(contentsOf: number.description.utf8)
  }

  /// Writes the JSON literal `true` or `false`.
  public mutating func value(_ flag: Bool) {
    appendSeparator()
    append(literal: flag ? "true" : "false")
  }

  /// Writes the JSON literal `null`.
  public mutating func null() {
    appendSeparator()
    append(literal: "null")
  }

  /// Writes a JSON string, escaping only the characters that JSON requires.
  public mutating func value(_ text: String) {
    appendSeparator()
    var text = text
    text.withUTF8 { append(quoted: UnsafeRawBufferPointer($0)) }
  }

  /// Writes the bytes as a JSON string. They must be valid UTF-8.
  public mutating func value(text: ArraySlice<UInt8>) {
    precondition(UTF8Text.isWellFormed(text), "JSONWriter: \(text.count) bytes are not UTF-8")
    appendSeparator()
    text.withUnsafeBytes { append(quoted: $0) }
  }

  /// Embeds already encoded JSON verbatim.
  public mutating func value(document: some Collection<UInt8>) {
    appendSeparator()
    bytes.append(contentsOf: document)
  }

  /// Writes the number as a string of 16 hexadecimal digits, because most JSON parsers would round
  /// a 64-bit number to a double.
  public mutating func value(hexadecimal number: UInt64) {
    appendSeparator()
    bytes.append(UInt8(ascii: "\""))
    for shift in stride(from: 60, through: 0, by: -4) {
      let digit = UInt8(truncatingIfNeeded: number >> UInt64(shift)) & 15
      bytes.append(digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") + digit - 10)
    }
    bytes.append(UInt8(ascii: "\""))
  }

  /// Writes `data` as a string member if it is valid UTF-8. Otherwise writes it in Base64, with
  /// `_b64` appended to the member's name.
  public mutating func member(_ name: StaticString, data: ArraySlice<UInt8>) {
    if UTF8Text.isWellFormed(data) {
      self.name(name)
      needsComma = true
      data.withUnsafeBytes { append(quoted: $0) }
    } else {
      self.name(name, suffix: "_b64")
      needsComma = true
      bytes.append(UInt8(ascii: "\""))
      Base64.encode(data, into: &bytes)
      bytes.append(UInt8(ascii: "\""))
    }
  }

  /// Writes an object member: its name, followed by its value.
  public mutating func member(_ name: StaticString, _ number: UInt64) {
    self.name(name)
    value(number)
  }
  public mutating func member(_ name: StaticString, _ flag: Bool) {
    self.name(name)
    value(flag)
  }
  public mutating func member(_ name: StaticString, _ text: String) {
    self.name(name)
    value(text)
  }

  private mutating func open(_ bracket: UInt8) {
    appendSeparator()
    bytes.append(bracket)
    needsComma = false
  }

  private mutating func close(_ bracket: UInt8) {
    bytes.append(bracket)
    needsComma = true
  }

  private mutating func name(_ name: StaticString, suffix: StaticString) {
    // Append the name and its punctuation in one call, so that the array's capacity is checked only
    // once per name.
    bytes.append(addingCapacity: name.utf8CodeUnitCount + suffix.utf8CodeUnitCount + 4) { text in
      if needsComma { text.append(UInt8(ascii: ",")) }
      text.append(UInt8(ascii: "\""))
      for i in 0..<name.utf8CodeUnitCount { text.append(name.utf8Start[i]) }
      for i in 0..<suffix.utf8CodeUnitCount { text.append(suffix.utf8Start[i]) }
      text.append(UInt8(ascii: "\""))
      text.append(UInt8(ascii: ":"))
    }
    needsComma = false
  }

  private mutating func appendSeparator() {
    if needsComma { bytes.append(UInt8(ascii: ",")) }
    needsComma = true
  }

  mutating func append(_ byte: UInt8) { bytes.append(byte) }
  mutating func append(run: Slice<UnsafeRawBufferPointer>) {
    bytes.append(contentsOf: UnsafeRawBufferPointer(rebasing: run))
  }

  private mutating func append(literal: StaticString) {
    bytes.append(
      contentsOf: UnsafeBufferPointer(start: literal.utf8Start, count: literal.utf8CodeUnitCount))
  }
}
