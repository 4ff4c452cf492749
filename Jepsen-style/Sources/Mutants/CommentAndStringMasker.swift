/// Replaces comments and string literals with spaces, so that their contents are not mistaken for
/// code.
struct CommentAndStringMasker {
  private var bytes: [UInt8]
  private var offset = 0

  init(_ source: [UInt8]) { bytes = source }

  /// Returns the masked source. Offsets and newlines are preserved.
  mutating func masked() -> [UInt8] {
    while offset < bytes.count { step() }
    return bytes
  }

  private mutating func step() {
    if starts("//") {
      while offset < bytes.count, bytes[offset] != UInt8(ascii: "\n") { mask() }
    } else if starts("/*") {
      maskComment()
    } else if let hashes = literalStart() {
      maskLiteral(hashes)
    } else {
      offset += 1
    }
  }

  private mutating func maskComment() {
    var depth = 0
    repeat {
      let (opens, closes) = (starts("/*"), starts("*/"))
      depth += opens ? 1 : closes ? -1 : 0
      mask()
      if opens || closes { mask() }
    } while depth > 0 && offset < bytes.count
  }

  /// The number of `#` delimiters of the string literal that starts here, or nil if none starts
  /// here.
  private func literalStart() -> Int? {
    var index = offset
    while index < bytes.count, bytes[index] == UInt8(ascii: "#") { index += 1 }
    return index < bytes.count && bytes[index] == UInt8(ascii: "\"") ? index - offset : nil
  }

  private mutating func maskLiteral(_ hashes: Int) {
    for _ in 0..<hashes { mask() }
    let quote = starts("\"\"\"") ? "\"\"\"" : "\""
    let end = quote + String(repeating: "#", count: hashes)
    let escape = "\\" + String(repeating: "#", count: hashes)
    for _ in quote.utf8 { mask() }
    while offset < bytes.count {
      if starts(end) {
        for _ in end.utf8 { mask() }
        return
      }
      guard starts(escape) else {
        mask()
        continue
      }
      for _ in escape.utf8 { mask() }
      if starts("(") { maskInterpolation() } else { mask() }
    }
  }

  // Replaces a whole string interpolation with spaces, including nested literals. Nothing is lost,
  // because an interpolation declares no functions.
  private mutating func maskInterpolation() {
    var depth = 0
    repeat {
      if let hashes = literalStart() {
        maskLiteral(hashes)
      } else {
        depth += starts("(") ? 1 : starts(")") ? -1 : 0
        mask()
      }
    } while depth > 0 && offset < bytes.count
  }

  private mutating func mask() {
    guard offset < bytes.count else { return }
    if bytes[offset] != UInt8(ascii: "\n") { bytes[offset] = UInt8(ascii: " ") }
    offset += 1
  }

  private func starts(_ text: String) -> Bool {
    bytes[offset...].starts(with: text.utf8)
  }
}
