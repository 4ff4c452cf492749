internal import NodeConfig

/// A value in a YAML or JSON file.
struct ManifestNode: Sendable {
  typealias Member = (key: String, value: ManifestNode)

  enum Content: Sendable {
    case null
    /// Every scalar is read as text, and its field decides the type. A role may be named `on`.
    case text(String)
    /// A number or Boolean, which is written without quotes.
    case literal(String)
    case list([ManifestNode])
    case mapping([Member])
  }

  let content: Content
  /// The line number in the file. For a value in a mapping, this is the line of its key.
  var line: Int?

  init(_ content: Content, line: Int? = nil) { (self.content, self.line) = (content, line) }

  init(_ text: String) { self.init(.text(text)) }

  var members: [Member] {
    if case .mapping(let members) = content { members } else { [] }
  }

  var isNull: Bool { if case .null = content { true } else { false } }

  subscript(key: String) -> ManifestNode? { members.first { $0.key == key }?.value }

  func error(_ message: String) -> ManifestError { ManifestError(message, line: line) }

  func text(_ name: String) throws(ManifestError) -> String {
    switch content {
    case .text(let text), .literal(let text): return text
    case .null: throw error("\(name) has no value; give it one, or delete it")
    case .list, .mapping: throw error("\(name) must be a single value")
    }
  }

  /// The text of a count, a size or a duration.
  func quantity(_ name: String) throws(ManifestError) -> String {
    let text = try text(name)
    if let problem = AmbiguousNumber.problem(in: text) { throw error("\(name): \(problem)") }
    return text
  }

  func list(_ name: String) throws(ManifestError) -> [ManifestNode] {
    switch content {
    case .list(let items):
      let limit = Limits.entries[name] ?? Limits.listItems
      guard items.count <= limit else {
        throw error("\(name) has \(items.count) entries; a cluster accepts no more than \(limit)")
      }
      return items
    case .null: throw error("\(name) has no value; write `\(name): []` for none")
    case .text, .literal, .mapping: throw error("\(name) must be a list, such as `\(name): [a, b]`")
    }
  }

  func required(_ key: String, of subject: String) throws(ManifestError) -> ManifestNode {
    guard let value = self[key] else { throw error("\(subject) needs the key \(key)") }
    return value
  }

  /// Rejects unknown keys, so that a misspelled setting does not fall back to its default.
  func checkKeys(_ keys: [String], of subject: String) throws(ManifestError) {
    var known: String { keys.joined(separator: ", ") }
    guard case .mapping(let members) = content else {
      throw error("\(subject) must consist of `key: value` pairs; the keys are \(known)")
    }
    for (key, value) in members where !keys.contains(key) {
      throw value.error("unknown key \(Self.quoted(key)) in \(subject); the keys are \(known)")
    }
  }
}
