internal import BinaryCodec
internal import JSONText
internal import NodeConfig

extension ManifestNode {
  /// Parses YAML, of which JSON is a subset, and expands aliases and merge keys.
  init(parsing bytes: Bytes) throws(ManifestError) {
    for (number, line) in zip(1..., Self.lines(of: bytes)) {
      guard UTF8Text.isWellFormed(line) else {
        throw ManifestError("the text is not UTF-8; save the file as UTF-8", line: number)
      }
      // The YAML parser rejects these too, but reports no line.
      let scalars = String(decoding: line, as: UTF8.self).unicodeScalars
      if let scalar = scalars.first(where: Self.isForbidden) {
        throw ManifestError(
          "delete the control character \(Self.quoted(String(scalar)))", line: number)
      }
    }
    let text = String(decoding: bytes, as: UTF8.self)
    let bounds = YAMLBounds(values: Limits.values, bytes: Limits.fileBytes, depth: Limits.depth)
    let root: YAMLNode?
    do { root = try YAMLComposer.compose(text, within: bounds) } catch {
      if case .exceeds(_, let line) = error { throw ManifestError(bounds.problem, line: line) }
      if case .invalidMerge(let line) = error {
        throw ManifestError("<< must refer to `key: value` pairs", line: line)
      }
      if case .unsupportedTag(let problem, let line) = error {
        throw ManifestError(problem, line: line)
      }
      throw ManifestError(error.description + Self.hint(for: error, bytes))
    }
    guard let root else { throw ManifestError("the file is empty; kvctl dump prints a valid one") }
    try self.init(expanding: root)
  }

  /// Splits `bytes` into lines lazily. An array could take 32 times the size of a file of newlines.
  private static func lines(of bytes: Bytes) -> some Sequence<Bytes> {
    sequence(state: bytes.startIndex) { start -> Bytes? in
      guard start <= bytes.endIndex else { return nil }
      let line = bytes[start...].prefix { $0 != UInt8(ascii: "\n") }
      start = line.endIndex + 1
      return line
    }
  }

  /// Returns a hint about a common cause of a YAML syntax error, or "". Searches the last three
  /// lines, because the parser may report the error late.
  private static func hint(for error: YAMLError, _ bytes: Bytes) -> String {
    if case .secondDocument = error { return "; the file must be one document, so delete this ---" }
    guard case .syntax(_, let end, _) = error else { return "" }
    let hints = [
      ("\u{a0}", "replace the no-break space"), ("```", "delete the Markdown fence"),
      (" //", "start the comment with #"), ("\\ud8", "complete the surrogate pair"),
      ("\t", "use spaces instead of tabs"), ("]:", "put the IPv6 backend in quotes"),
    ]
    for (number, line) in zip(1..., lines(of: bytes).prefix(end)).suffix(3).reversed() {
      let text = " " + String(decoding: line, as: UTF8.self).lowercased()
      if let hint = hints.first(where: { text.contains($0.0) }) {
        return "; \(hint.1) in line \(number)"
      }
    }
    return ""
  }

  private static func isForbidden(_ scalar: Unicode.Scalar) -> Bool {
    switch scalar.value {
    case 0x09, 0x0d: false
    case ..<0x20, 0x7f...0x9f, 0xfffe, 0xffff: true
    default: false
    }
  }

  private init(expanding node: YAMLNode) throws(ManifestError) {
    let line = node.line
    switch node.content {
    case .scalar(let text, _):
      self.init(node.isNull ? .null : .text(text), line: line)
    case .sequence(let sequence):
      var items: [ManifestNode] = []
      for item in sequence { items.append(try Self(expanding: item)) }
      self.init(.list(items), line: line)
    case .mapping(let pairs):
      var members: [Member] = []
      for pair in pairs {
        let key = try Self(expanding: pair.key).text("a key")
        guard !YAMLNode.isExtension(key) else { continue }
        var value = try Self(expanding: pair.value)
        value.line = pair.key.line
        members.append((key, value))
      }
      self.init(.mapping(members), line: line)
    }
  }
}
