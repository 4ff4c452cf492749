extension ManifestNode {
  var json: String {
    switch content {
    case .null: "null"
    case .text(let text): Self.quoted(text)
    case .literal(let text): text
    case .list(let items): "[" + items.map(\.json).joined(separator: ",") + "]"
    case .mapping(let members):
      "{" + members.map { Self.quoted($0.key) + ":" + $0.value.json }.joined(separator: ",") + "}"
    }
  }

  /// YAML with one value on each line, so that a change is a small diff.
  var yamlLines: [String] {
    switch content {
    case .list(let items) where isBlock:
      items.flatMap { $0.yamlLines.enumerated().map { ($0 == 0 ? "- " : "  ") + $1 } }
    case .mapping(let members) where isBlock:
      members.flatMap { key, value -> [String] in
        value.isBlock
          ? ["\(key):"] + value.yamlLines.map { "  " + $0 } : ["\(key): \(value.inline)"]
      }
    case .null, .text, .literal, .list, .mapping: [inline]
    }
  }

  /// The value on one line.
  var inline: String {
    switch content {
    case .text(let text) where Self.isPlain(text): text
    case .list(let items): "[" + items.map(\.inline).joined(separator: ", ") + "]"
    case .null, .text, .literal, .mapping: json
    }
  }

  private var isBlock: Bool {
    if case .list(let items) = content { !items.isEmpty } else { !members.isEmpty }
  }

  /// Whether other YAML tools also read `text` as a string without quotes.
  private static func isPlain(_ text: String) -> Bool {
    guard let first = text.first, text.last != ":",
      text.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "./:=_-".contains($0)) })
    else { return false }
    // An IPv4 address or a duration. Other text that begins with a digit may be a number or date.
    if first.isNumber { return text.count { $0 == "." } == 3 || "smh".contains(text.suffix(1)) }
    return (first.isLetter || first == "/")
      && !["y", "n", "yes", "no", "on", "off", "true", "false", "null"].contains(text.lowercased())
  }

  /// A string that is valid in both formats. YAML forbids or folds some characters that JSON
  /// allows, so this escapes more than `JSONWriter` does.
  static func quoted(_ text: String) -> String {
    var result = "\""
    for scalar in text.unicodeScalars {
      switch scalar.value {
      case 0x22, 0x5c: result += "\\\(scalar)"
      case ..<0x20, 0x7f...0xa0, 0x2028, 0x2029, 0xfeff, 0xfffe, 0xffff:
        result += "\\u" + String(0x10000 + scalar.value, radix: 16).dropFirst()
      default: result.unicodeScalars.append(scalar)
      }
    }
    return result + "\""
  }
}
