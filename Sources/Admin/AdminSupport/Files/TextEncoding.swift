internal import BinaryCodec
internal import Glibc

/// A character encoding, identified by its iconv(3) name.
package struct TextEncoding: Hashable, Sendable {
  package let name: String

  static let utf8 = TextEncoding(name: "UTF-8")
  /// No decoding: the file's bytes are used unchanged.
  package static let bytes = TextEncoding(name: "bytes")
  /// The default Windows encoding in western Europe and the Americas.
  package static let windows1252 = TextEncoding(name: "windows-1252")

  /// The byte-order marks (Unicode 16, section 23.8). UTF-32 comes first because the UTF-16LE mark
  /// is a prefix of the UTF-32LE one.
  private static let byteOrderMarks: [(bytes: [UInt8], encoding: TextEncoding)] = [
    ([0xef, 0xbb, 0xbf], utf8),
    ([0xff, 0xfe, 0, 0], TextEncoding(name: "UTF-32LE")),
    ([0, 0, 0xfe, 0xff], TextEncoding(name: "UTF-32BE")),
    ([0xff, 0xfe], TextEncoding(name: "UTF-16LE")),
    ([0xfe, 0xff], TextEncoding(name: "UTF-16BE")),
  ]

  /// The encoding that a byte-order mark names, and the mark's length.
  static func detectBOM(_ start: [UInt8]) -> (encoding: TextEncoding, length: Int)? {
    byteOrderMarks.first { start.starts(with: $0.bytes) }.map { ($0.encoding, $0.bytes.count) }
  }

  /// Whether `start` is a proper prefix of a byte-order mark.
  static func isPartialBOM(_ start: [UInt8]) -> Bool {
    byteOrderMarks.contains { $0.bytes.count > start.count && $0.bytes.starts(with: start) }
  }

  /// Detects UTF-16 without a byte-order mark: in ASCII text, every other byte is zero.
  static func guessUTF16(_ start: [UInt8]) -> TextEncoding? {
    guard start.count >= 4 else { return nil }
    let isLetter = start[..<4].map { $0 >= 0x20 && $0 < 0x7f || $0 == 0x09 }
    let isZero = start[..<4].map { $0 == 0 }
    if isLetter[0], isZero[1], isLetter[2], isZero[3] { return TextEncoding(name: "UTF-16LE") }
    if isZero[0], isLetter[1], isZero[2], isLetter[3] { return TextEncoding(name: "UTF-16BE") }
    return nil
  }
}

extension TextEncoding {
  /// Parses an encoding name. Returns nil unless the name is `bytes` or is supported by iconv(3).
  package init?(argument: String) {
    switch argument.lowercased() {
    case "utf-8", "utf8": self = .utf8
    case "bytes": self = .bytes
    default:
      // Reject slashes: iconv treats what follows as error-handling options, such as `//IGNORE`.
      self.init(name: argument)
      guard !argument.contains("/"), TextDecoder(self) != nil else { return nil }
    }
  }
}
