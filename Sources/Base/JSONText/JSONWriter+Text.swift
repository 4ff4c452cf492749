extension JSONWriter {
  /// Appends `text` quoted and escaped. Consecutive bytes that need no escaping are copied in bulk.
  mutating func append(quoted text: UnsafeRawBufferPointer) {
    append(UInt8(ascii: "\""))
    var start = 0
    while let index = JSONEscapeFinder.first(in: text, from: start) {
      append(run: text[start..<index])
      append(escapeOf: text[index])
      start = index + 1
    }
    append(run: text[start...])
    append(UInt8(ascii: "\""))
  }

  mutating func append(decimal number: UInt64) {
    var digits: (UInt64, UInt64, UInt32) = (0, 0, 0)
    withUnsafeMutableBytes(of: &digits) { buffer in
      var index = buffer.count
      var rest = number
      repeat {
        let (tens, ones) = rest.quotientAndRemainder(dividingBy: 10)
        index -= 1
        buffer[index] = UInt8(ascii: "0") + UInt8(truncatingIfNeeded: ones)
        rest = tens
      } while rest > 0
      append(run: UnsafeRawBufferPointer(buffer)[index...])
    }
  }

  /// Appends the escape for `byte`, using the short form (RFC 8259, section 7) if there is one.
  private mutating func append(escapeOf byte: UInt8) {
    append(UInt8(ascii: "\\"))
    switch byte {
    case UInt8(ascii: "\""), UInt8(ascii: "\\"): append(byte)
    case 0x08: append(UInt8(ascii: "b"))
    case 0x09: append(UInt8(ascii: "t"))
    case 0x0a: append(UInt8(ascii: "n"))
    case 0x0c: append(UInt8(ascii: "f"))
    case 0x0d: append(UInt8(ascii: "r"))
    default:
      for character in [UInt8(ascii: "u"), UInt8(ascii: "0"), UInt8(ascii: "0")] {
        append(character)
      }
      append(UInt8(ascii: "0") + byte >> 4)
      let low = byte & 15
      append(low < 10 ? UInt8(ascii: "0") + low : UInt8(ascii: "a") + low - 10)
    }
  }
}
