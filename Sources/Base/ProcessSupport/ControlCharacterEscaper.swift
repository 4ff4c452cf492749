/// Makes untrusted text safe for terminals and logs.
///
/// C0 controls and bytes that are not UTF-8 become `\n`, `\r`, `\t` or `\xHH`. DEL and C1 controls,
/// which JSON allows unescaped, become `\u00HH`, so that a JSON document keeps its meaning.
/// Backslashes are left alone: escaping twice changes nothing, and it is not reversible.
package enum ControlCharacterEscaper {
  /// - Parameter keepingLayout: leaves line feeds and tabs as they are.
  package static func escape(_ bytes: some Collection<UInt8>, keepingLayout: Bool) -> [UInt8] {
    guard !bytes.allSatisfy({ 0x20..<0x7f ~= $0 }) else { return Array(bytes) }
    var text: [UInt8] = []
    var (parser, input) = (UTF8.ForwardParser(), bytes.makeIterator())
    var rest = bytes[...]
    while true {
      let length: Int
      switch parser.parseScalar(from: &input) {
      case .emptyInput: return text
      case .error(let count):
        length = count
        for byte in rest.prefix(length) { text += "\\x\(hex(byte))".utf8 }
      case .valid(let encoded):
        length = encoded.count
        if let escape = escape(of: UTF8.decode(encoded), keepingLayout: keepingLayout) {
          text += escape.utf8
        } else {
          text += encoded
        }
      }
      rest = rest.dropFirst(length)
    }
  }

  /// Escapes all control characters in `text`, including line feeds and tabs, so that the result is
  /// a single line.
  package static func escape(_ text: some StringProtocol) -> String {
    String(decoding: escape(text.utf8, keepingLayout: false), as: UTF8.self)
  }

  private static func escape(of scalar: Unicode.Scalar, keepingLayout: Bool) -> String? {
    switch scalar.value {
    case 0x09: keepingLayout ? nil : "\\t"
    case 0x0a: keepingLayout ? nil : "\\n"
    case 0x0d: "\\r"
    case ..<0x20: "\\x" + hex(UInt8(scalar.value))
    case 0x7f...0x9f: "\\u00" + hex(UInt8(scalar.value))
    default: nil
    }
  }

  private static func hex(_ byte: UInt8) -> String {
    (byte < 16 ? "0" : "") + String(byte, radix: 16)
  }
}
