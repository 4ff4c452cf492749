// Bounds-checked helpers for parsing ASCII text.
extension Span<UInt8> {
  func isExactly(_ text: StaticString) -> Bool {
    guard count == text.utf8CodeUnitCount else { return false }
    for i in indices where self[i] != text.utf8Start[i] { return false }
    return true
  }

  /// Compares case-insensitively. The argument must be in lowercase.
  func equalsIgnoringCase(_ lowercased: StaticString) -> Bool {
    guard count == lowercased.utf8CodeUnitCount else { return false }
    for i in indices {
      let (byte, letter) = (self[i], lowercased.utf8Start[i])
      guard byte == letter || (byte | 0x20 == letter && 0x41...0x5a ~= byte) else { return false }
    }
    return true
  }

  /// The bytes as a decimal number, or nil if they are empty, contain a non-digit or overflow 64
  /// bits.
  var decimal: UInt64? {
    guard !isEmpty else { return nil }
    var number: UInt64 = 0
    for i in indices {
      guard UInt8(ascii: "0")...UInt8(ascii: "9") ~= self[i] else { return nil }
      let (tens, productOverflowed) = number.multipliedReportingOverflow(by: 10)
      let (sum, sumOverflowed) = tens.addingReportingOverflow(UInt64(self[i] - UInt8(ascii: "0")))
      guard !productOverflowed, !sumOverflowed else { return nil }
      number = sum
    }
    return number
  }

  func firstIndex(of byte: UInt8, from start: Int = 0) -> Int? {
    var index = start
    while index < count {
      if self[index] == byte { return index }
      index += 1
    }
    return nil
  }

  /// Returns `range` without leading and trailing spaces and tabs (OWS in RFC 9110, section 5.6.3).
  func trimmed(_ range: Range<Int>) -> Range<Int> {
    var (low, high) = (range.lowerBound, range.upperBound)
    while low < high, self[low] == 0x20 || self[low] == 0x09 { low += 1 }
    while low < high, self[high - 1] == 0x20 || self[high - 1] == 0x09 { high -= 1 }
    return low..<high
  }

  /// Calls `body` with each element of a comma-separated list (RFC 9110, section 5.6.1).
  func forEachMember(_ body: (Span<UInt8>) -> Void) {
    var start = 0
    while start <= count {
      let end = firstIndex(of: UInt8(ascii: ","), from: start) ?? count
      let member = trimmed(start..<end)
      if !member.isEmpty { body(extracting(member)) }
      start = end + 1
    }
  }

  var array: [UInt8] { indices.map { self[$0] } }
}

extension UInt8 {
  /// Whether the byte is valid in a token (tchar in RFC 9110, section 5.6.2).
  var isTokenByte: Bool {
    // A 128-bit lookup table in two words: bit N is set if ASCII character N is valid in an HTTP
    // token.
    let bits: UInt64 = self < 64 ? 0x03ff_6cfa_0000_0000 : 0x57ff_ffff_c7ff_fffe
    return self < 128 && bits >> UInt64(self & 63) & 1 == 1
  }

  /// Whether the byte is valid in an HTTP field value (RFC 9110, section 5.5): VCHAR, obs-text,
  /// space or tab.
  var isFieldByte: Bool { (self >= 0x20 && self != 0x7f) || self == 0x09 }
}

extension UInt8 {
  /// The value of an ASCII hexadecimal digit, or nil for any other byte.
  var hexDigit: UInt8? {
    switch self {
    case UInt8(ascii: "0")...UInt8(ascii: "9"): self - UInt8(ascii: "0")
    case UInt8(ascii: "a")...UInt8(ascii: "f"): self - UInt8(ascii: "a") + 10
    case UInt8(ascii: "A")...UInt8(ascii: "F"): self - UInt8(ascii: "A") + 10
    default: nil
    }
  }
}
