import ProcessSupport
import Testing

@Suite("Escaping control characters")
struct ControlCharactersTests {
  private func escape(_ bytes: some Collection<UInt8>, keepingLayout: Bool = false) -> String? {
    String(
      validating: ControlCharacterEscaper.escape(bytes, keepingLayout: keepingLayout), as: UTF8.self
    )
  }

  @Test("printable text is unchanged, though its UTF-8 has bytes in the C1 range")
  func printable() {
    let text = #"größe Û 日本 😀 a\b "c" \#u{a0}\#u{fffd}"#
    #expect(ControlCharacterEscaper.escape(text) == text)
  }

  @Test("C0 controls, DEL and C1 controls are escaped")
  func controls() {
    #expect(
      ControlCharacterEscaper.escape("\0\u{7}\u{1b}[2J\r\n\t\u{7f}\u{80}\u{9b}")
        == #"\x00\x07\x1b[2J\r\n\t\u007f\u0080\u009b"#)
    #expect(escape("a\tb\r\n".utf8, keepingLayout: true) == "a\tb\\r\n")
  }

  @Test("invalid UTF-8 is escaped, and does not hide the byte after it")
  func invalid() {
    #expect(escape([0x9b, 0xc3, 0xa4, 0xff]) == #"\x9bä\xff"#)
    #expect(escape([0xe2, 0x82, 0x1b, 0xc0, 0x9b, 0xf0, 0x9f]) == #"\xe2\x82\x1b\xc0\x9b\xf0\x9f"#)
  }

  @Test("no pair of bytes leaves a control, and escaping again changes nothing")
  func pairs() {
    let wrong = (0...UInt16.max).filter { pair in
      guard let text = escape([UInt8(pair >> 8), UInt8(pair & 0xff)]) else { return true }
      return text.unicodeScalars.contains { $0.properties.generalCategory == .control }
        || ControlCharacterEscaper.escape(text) != text
    }
    #expect(wrong.isEmpty)
  }
}
