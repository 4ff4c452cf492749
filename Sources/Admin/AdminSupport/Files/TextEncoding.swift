internal import BinaryCodec
internal import Glibc

/// How the letters of a text file are stored, by its name for iconv(3).
package struct TextEncoding: Hashable, Sendable {
  package let name: String

  static let utf8 = TextEncoding(name: "UTF-8")
  /// None: the bytes of the file are taken as they are.
  package static let bytes = TextEncoding(name: "bytes")
  /// What Windows saves in western Europe and America where it does not say otherwise.
  package static let western = TextEncoding(name: "windows-1252")

  /// What a file begins with that says how it is stored (Unicode 16, section 23.8). The mark of
  /// UTF-32 begins like that of UTF-16, so it comes first.
  private static let marks: [(bytes: [UInt8], encoding: TextEncoding)] = [
    ([0xef, 0xbb, 0xbf], utf8),
    ([0xff, 0xfe, 0, 0], TextEncoding(name: "UTF-32LE")),
    ([0, 0, 0xfe, 0xff], TextEncoding(name: "UTF-32BE")),
    ([0xff, 0xfe], TextEncoding(name: "UTF-16LE")),
    ([0xfe, 0xff], TextEncoding(name: "UTF-16BE")),
  ]

  /// The encoding that a byte-order mark names, and the mark's length.
  static func marked(_ start: [UInt8]) -> (encoding: TextEncoding, length: Int)? {
    marks.first { start.starts(with: $0.bytes) }.map { ($0.encoding, $0.bytes.count) }
  }

  /// Whether more bytes could make `start` another mark, or one at all.
  static func mayBecomeMark(_ start: [UInt8]) -> Bool {
    marks.contains { $0.bytes.count > start.count && $0.bytes.starts(with: start) }
  }

  /// UTF-16 without a mark, when `start` looks so: every other byte of Latin letters is zero.
  static func unmarked(_ start: [UInt8]) -> TextEncoding? {
    guard start.count >= 4 else { return nil }
    let isLetter = start[..<4].map { $0 >= 0x20 && $0 < 0x7f || $0 == 0x09 }
    let isZero = start[..<4].map { $0 == 0 }
    if isLetter[0], isZero[1], isLetter[2], isZero[3] { return TextEncoding(name: "UTF-16LE") }
    if isZero[0], isLetter[1], isZero[2], isLetter[3] { return TextEncoding(name: "UTF-16BE") }
    return nil
  }
}

extension TextEncoding {
  /// Nil unless iconv knows the name, or it is `bytes`.
  package init?(argument: String) {
    switch argument.lowercased() {
    case "utf-8", "utf8": self = .utf8
    case "bytes": self = .bytes
    default:
      // Behind a slash iconv reads what to do with letters that do not fit.
      self.init(name: argument)
      guard !argument.contains("/"), TextDecoder(self) != nil else { return nil }
    }
  }
}
