/// Finds bytes that must be escaped in a JSON string: control characters, quotation marks and
/// backslashes (RFC 8259, section 7).
enum JSONEscapeFinder {
  /// The offset of the first byte at or after `start` that needs escaping. Scans eight bytes at a
  /// time.
  static func first(in text: UnsafeRawBufferPointer, from start: Int) -> Int? {
    var offset = start
    while offset + 8 <= text.count {
      let word = UInt64(littleEndian: text.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
      let found =
        bytes(of: word, below: 0x20) | bytes(of: word ^ broadcast(UInt8(ascii: "\"")), below: 1)
        | bytes(of: word ^ broadcast(UInt8(ascii: "\\")), below: 1)
      if found != 0 { return offset + found.trailingZeroBitCount / 8 }
      offset += 8
    }
    while offset < text.count {
      let byte = text[offset]
      if byte < 0x20 || byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "\\") { return offset }
      offset += 1
    }
    return nil
  }

  private static func broadcast(_ byte: UInt8) -> UInt64 { UInt64(byte) &* 0x0101_0101_0101_0101 }

  // Returns a mask in which a byte's top bit is set if that byte of `word` is less than `limit`.
  // `limit` must be at most 128. Only the lowest set bit (the first match) is reliable, because a
  // borrow in the subtraction can cause false matches in higher bytes.
  private static func bytes(of word: UInt64, below limit: UInt8) -> UInt64 {
    (word &- broadcast(limit)) & ~word & 0x8080_8080_8080_8080
  }
}
