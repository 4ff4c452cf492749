internal import BinaryCodec
internal import JSONText
internal import NodeConfig
internal import Yams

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
    if let line = bounds.firstExceedingLine(in: text) {
      throw ManifestError(bounds.problem, line: line)
    }
    let root: Yams.Node?
    do {
      root = try Yams.compose(yaml: text, .basic)
    } catch {
      throw ManifestError(ConfigurationFile.syntaxProblem(error) + Self.hint(for: error, bytes))
    }
    guard let root else { throw ManifestError("the file is empty; kvctl dump prints a valid one") }
    try self.init(expanding: root)
  }

  /// Lazy, because a list of a file's empty lines would take 32 times its size.
  private static func lines(of bytes: Bytes) -> some Sequence<Bytes> {
    sequence(state: bytes.startIndex) { start -> Bytes? in
      guard start <= bytes.endIndex else { return nil }
      let line = bytes[start...].prefix { $0 != UInt8(ascii: "\n") }
      start = line.endIndex + 1
      return line
    }
  }

  /// Names a common cause that the parser's message hides. It may notice one a few lines late.
  private static func hint(for error: any Error, _ bytes: Bytes) -> String {
    let end: Int
    switch error as? YamlError {
    case .scanner(_, _, let mark, _), .parser(_, _, let mark, _): end = mark.line
    case .composer(_, let problem, _, _) where problem.contains("another document"):
      return "; the file must be one document, so delete this ---"
    default: return ""
    }
    let hints = [
      ("\u{a0}", "replace the no-break space"), ("```", "delete the Markdown fence"),
      (" //", "start the comment with #"), ("\\ud8", "write the character, not its surrogates,"),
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

  private init(expanding node: Yams.Node) throws(ManifestError) {
    let line = node.mark?.line
    if let scalar = node.scalar {
      let isNull =
        scalar.style == .plain && ["", "~", "null", "Null", "NULL"].contains(scalar.string)
      self.init(isNull ? .null : .text(scalar.string), line: line)
    } else if let sequence = node.sequence {
      var items: [ManifestNode] = []
      for item in sequence { items.append(try Self(expanding: item)) }
      self.init(.list(items), line: line)
    } else {
      var (own, merged, seen) = ([Member](), [Member](), Set<String>())
      for pair in node.mapping ?? [:] {
        let key = try Self(expanding: pair.key).text("a key")
        var value = try Self(expanding: pair.value)
        value.line = pair.key.mark?.line
        guard seen.insert(key).inserted else { throw value.error("the key \(key) is repeated") }
        if key == "<<" { merged = try value.mergedMembers() } else { own.append((key, value)) }
      }
      self.init(.mapping(own + merged.filter { seen.insert($0.key).inserted }), line: line)
    }
  }

  private func mergedMembers() throws(ManifestError) -> [Member] {
    switch content {
    case .mapping(let members): members
    case .list(let items):
      try items.map { item throws(ManifestError) in try item.mergedMembers() }.flatMap { $0 }
    case .null, .text, .literal: throw error("<< must refer to `key: value` pairs")
    }
  }
}
