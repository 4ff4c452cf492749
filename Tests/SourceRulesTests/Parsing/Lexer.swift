/// Classifies each byte as code, comment or string literal, so that a rule matches only the
/// intended kind.
///
/// Handles nested block comments, raw and multiline strings, and interpolation, which counts as
/// code. Bare regex literals are not supported.
struct Lexer {
  enum ByteCategory { case code, comment, string }

  private let bytes: [UInt8]
  private var kinds: [ByteCategory] = []

  /// Classifies each UTF-8 byte of `text` as code, comment or string literal.
  static func kinds(of text: [UInt8]) -> [ByteCategory] {
    var lexer = Lexer(bytes: text)
    lexer.lexCode(isInterpolation: false)
    return lexer.kinds
  }

  private init(bytes: [UInt8]) { self.bytes = bytes }

  private var position: Int { kinds.count }

  private func at(_ text: StaticString, offset: Int = 0) -> Bool {
    text.withUTF8Buffer { bytes.dropFirst(position + offset).starts(with: $0) }
  }

  private mutating func take(_ count: Int, as kind: ByteCategory) {
    for _ in 0..<min(count, bytes.count - position) { kinds.append(kind) }
  }

  /// Consumes code until the end of the input or the closing parenthesis of an interpolation.
  private mutating func lexCode(isInterpolation: Bool) {
    var depth = 0
    while position < bytes.count {
      if at("//") {
        while position < bytes.count, !at("\n") { take(1, as: .comment) }
      } else if at("/*") {
        lexBlockComment()
      } else if let hashes = hashesBeforeQuote() {
        lexString(hashes: hashes)
      } else {
        if at("(") { depth += 1 }
        if at(")") {
          if isInterpolation, depth == 0 { return }
          depth -= 1
        }
        take(1, as: .code)
      }
    }
  }

  private mutating func lexBlockComment() {
    var depth = 0
    repeat {
      if at("/*") {
        depth += 1
        take(2, as: .comment)
      } else if at("*/") {
        depth -= 1
        take(2, as: .comment)
      } else {
        take(1, as: .comment)
      }
    } while depth > 0 && position < bytes.count
  }

  /// Returns the number of `#` delimiters of the string literal that starts here, or nil if none
  /// starts here.
  private func hashesBeforeQuote() -> Int? {
    let hashes = bytes[position...].prefix { $0 == UInt8(ascii: "#") }.count
    return at("\"", offset: hashes) ? hashes : nil
  }

  private mutating func lexString(hashes: Int) {
    let isMultiline = at("\"\"\"", offset: hashes)
    let guardHashes = [UInt8](repeating: UInt8(ascii: "#"), count: hashes)
    let quotes = [UInt8](repeating: UInt8(ascii: "\""), count: isMultiline ? 3 : 1)
    let escape = [UInt8(ascii: "\\")] + guardHashes
    take(hashes + quotes.count, as: .string)
    while position < bytes.count {
      let rest = bytes[position...]
      if rest.starts(with: quotes + guardHashes) {
        return take(quotes.count + hashes, as: .string)
      } else if rest.starts(with: escape + [UInt8(ascii: "(")]) {
        take(escape.count + 1, as: .string)
        lexCode(isInterpolation: true)
        take(1, as: .string)
      } else if rest.starts(with: escape) {
        take(escape.count + 1, as: .string)
      } else {
        take(1, as: .string)
      }
    }
  }
}
