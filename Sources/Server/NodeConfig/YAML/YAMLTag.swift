internal import JSONText

/// An explicit tag, such as `!!str` or `!ENV`. Readers take every scalar as text, so a tag is
/// supported only if it leaves no doubt about that text.
struct YAMLTag {
  private static let standardPrefix = "tag:yaml.org,2002:"
  static let nulls = ["", "~", "null", "Null", "NULL"]

  /// In short form, such as `!!str`.
  let name: String

  init?(_ tag: UnsafePointer<UInt8>?) {
    guard let full = tag.map({ String(cString: $0) }) else { return nil }
    let isStandard = full.hasPrefix(Self.standardPrefix)
    name = isStandard ? "!!" + full.dropFirst(Self.standardPrefix.count) : full
  }

  /// The value that `content` has with this tag, or nil if the tag is unknown or does not fit.
  func resolve(_ content: YAMLNode.Content) -> YAMLNode.Content? {
    switch content {
    case .sequence: name == "!!seq" || name == "!" ? content : nil
    case .mapping: name == "!!map" || name == "!" ? content : nil
    case .scalar(let text, let style): resolve(text).map { .scalar($0, style) }
    }
  }

  /// Why `resolve` fails for `content`, and what to do.
  func problem(with content: YAMLNode.Content) -> String {
    let expected: String
    switch name {
    case "!!str": expected = "a single value"
    case "!!int": expected = "a decimal integer without leading zeros"
    case "!!float": expected = "a decimal number"
    case "!!bool": expected = "true or false"
    case "!!null": expected = "an empty value"
    case "!!binary": expected = "UTF-8 text in Base64"
    case "!!seq": expected = "a list"
    case "!!map": expected = "`key: value` pairs"
    default:
      // Without a value, the tag is probably an unquoted text, which may be a password.
      if case .scalar("", .plain) = content { return "! begins a tag; put the value in quotes" }
      let shown = name.unicodeScalars.prefix(Limits.tagCharacters).map { $0.escaped(asASCII: true) }
      return "the tag \(shown.joined()) is not supported; write the value itself, without a tag"
    }
    return "the tag \(name) requires \(expected); correct the value, or delete the tag"
  }

  private func resolve(_ text: String) -> String? {
    switch name {
    case "!", "!!str": return text
    // 010 is 8 in YAML 1.1, and 10 in YAML 1.2.
    case "!!int": return Int128(text).map { String($0) } == text ? text : nil
    case "!!float":
      return Double(text) != nil && text.allSatisfy { "-.0123456789".contains($0) } ? text : nil
    case "!!bool":
      return ["true", "false", "yes", "no", "on", "off"].contains(text.lowercased()) ? text : nil
    case "!!null": return Self.nulls.contains(text) ? text : nil
    case "!!merge": return text == "<<" ? text : nil
    case "!!binary":
      guard let bytes = Base64.decode(ArraySlice(text.filter { !$0.isWhitespace }.utf8)),
        UTF8Text.isWellFormed(bytes[...])
      else { return nil }
      return String(decoding: bytes, as: UTF8.self)
    default: return nil
    }
  }
}
