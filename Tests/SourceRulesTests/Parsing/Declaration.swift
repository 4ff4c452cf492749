/// A top-level or member declaration. Local declarations are not included.
struct Declaration {
  /// The introducing keyword, such as `struct`, `func` or `import`.
  let keyword: String
  /// The declared name, which may be dotted for extensions and imports. Initializers and subscripts
  /// use their keyword.
  let name: String
  let modifiers: [String]
  /// The names of the enclosing types, outermost first.
  let parents: [String]
  /// Whether the declaration is inside an extension that adds a protocol conformance.
  let isWitness: Bool
  let firstLine: Int
  let lastLine: Int

  static let typeKeywords = ["struct", "class", "enum", "actor", "protocol"]

  var isType: Bool { Self.typeKeywords.contains(keyword) || keyword == "typealias" }
  var isTopLevel: Bool { parents.isEmpty }
  var lineCount: Int { lastLine - firstLine + 1 }

  /// Whether the declaration is visible to other modules.
  var isExported: Bool {
    modifiers.contains("public") || modifiers.contains("package") || modifiers.contains("open")
  }
}
