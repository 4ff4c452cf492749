/// UTF-8 validation for JSON strings.
public enum UTF8Text {
  /// Whether `bytes` is well-formed UTF-8 per table 3-7 of the Unicode standard: no overlong forms,
  /// no surrogates, nothing above U+10FFFF. ASCII, the common case, is checked eight bytes at a
  /// time.
  public static func isWellFormed(_ bytes: ArraySlice<UInt8>) -> Bool {
    bytes.withUnsafeBytes { firstError(in: $0) == nil }
  }

  /// The offset of the first byte that is not part of a well-formed sequence.
  static func firstError(in bytes: UnsafeRawBufferPointer) -> Int? {
    var offset = 0
    while offset < bytes.count {
      while offset + 8 <= bytes.count,
        bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self) & 0x8080_8080_8080_8080 == 0
      { offset += 8 }
      guard offset < bytes.count else { return nil }
      let length = sequenceLength(in: bytes, at: offset)
      if length == 0 { return offset }
      offset += length
    }
    return nil
  }

  /// The length of the UTF-8 sequence at the given offset, or 0 if it is ill-formed.
  private static func sequenceLength(in bytes: UnsafeRawBufferPointer, at: Int) -> Int {
    func isContinuation(_ offset: Int, _ range: ClosedRange<UInt8> = 0x80...0xbf) -> Bool {
      at + offset < bytes.count && range.contains(bytes[at + offset])
    }
    switch bytes[at] {
    case 0x00...0x7f: return 1
    case 0xc2...0xdf: return isContinuation(1) ? 2 : 0
    case 0xe0: return isContinuation(1, 0xa0...0xbf) && isContinuation(2) ? 3 : 0
    case 0xed: return isContinuation(1, 0x80...0x9f) && isContinuation(2) ? 3 : 0
    case 0xe1...0xef: return isContinuation(1) && isContinuation(2) ? 3 : 0
    case 0xf0:
      return isContinuation(1, 0x90...0xbf) && isContinuation(2) && isContinuation(3) ? 4 : 0
    case 0xf1...0xf3: return isContinuation(1) && isContinuation(2) && isContinuation(3) ? 4 : 0
    case 0xf4:
      return isContinuation(1, 0x80...0x8f) && isContinuation(2) && isContinuation(3) ? 4 : 0
    default: return 0
    }
  }
}
