/// A value of a YAML document, with aliases and tags resolved.
package struct YAMLNode {
  package enum Style { case plain, singleQuoted, doubleQuoted, block }

  package enum Content {
    case scalar(String, Style)
    case sequence([YAMLNode])
    case mapping([(key: YAMLNode, value: YAMLNode)])
  }

  package let content: Content
  /// Where the value starts, counting from 1. An alias has the position of its anchor.
  package let line: Int
  let column: Int
  /// True for `~`, but not for `"~"` or `!!str ~`. A tag without a value is null too, because
  /// reading it as an empty string could yield a prefix that matches every key.
  package let isNull: Bool

  /// Whether readers ignore this key, which only holds anchors, as in a Compose file.
  package static func isExtension(_ key: String) -> Bool { key.hasPrefix("x-") }

  var string: String? { if case .scalar(let text, _) = content { text } else { nil } }

  var sequence: [YAMLNode]? { if case .sequence(let items) = content { items } else { nil } }

  var mapping: [(key: YAMLNode, value: YAMLNode)]? {
    if case .mapping(let pairs) = content { pairs } else { nil }
  }

  /// Compares without regard to position and quoting.
  func hasSameValue(as other: YAMLNode) -> Bool {
    switch (content, other.content) {
    case (.scalar(let own, _), .scalar(let theirs, _)): own == theirs
    case (.sequence(let own), .sequence(let theirs)):
      own.elementsEqual(theirs) { $0.hasSameValue(as: $1) }
    case (.mapping(let own), .mapping(let theirs)):
      own.elementsEqual(theirs) {
        $0.key.hasSameValue(as: $1.key) && $0.value.hasSameValue(as: $1.value)
      }
    case (.scalar, _), (.sequence, _), (.mapping, _): false
    }
  }
}
