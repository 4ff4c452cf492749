internal import JSONText

/// A JSON value in memory. Objects keep their members in order, so the output is reproducible.
enum JSONTree: Sendable {
  typealias Member = (name: String, value: JSONTree)

  case object([Member])
  case array([JSONTree])
  case string(String)
  /// A number, `true`, `false` or `null`, as written.
  case literal(String)

  init(parsing text: [UInt8]) throws(JSONError) {
    var scanner = JSONScanner(text)
    try self.init(from: &scanner)
    try scanner.finish()
  }

  private init(from scanner: inout JSONScanner) throws(JSONError) {
    switch try scanner.peek() {
    case .object:
      var members: [Member] = []
      try scanner.beginObject()
      while let name = try scanner.nextMember() {
        members.append((name, try JSONTree(from: &scanner)))
      }
      self = .object(members)
    case .array:
      var elements: [JSONTree] = []
      try scanner.beginArray()
      while try scanner.nextElement() { elements.append(try JSONTree(from: &scanner)) }
      self = .array(elements)
    case .string: self = .string(try scanner.readString())
    case .number, .flag, .null:
      self = .literal(String(decoding: try scanner.skipValue(), as: UTF8.self))
    }
  }

  /// The members of a JSON object; empty for any other kind of value.
  var members: [Member] { if case .object(let members) = self { members } else { [] } }
  /// The elements of a JSON array; empty for any other kind of value.
  var elements: [JSONTree] { if case .array(let elements) = self { elements } else { [] } }
  var text: String? { if case .string(let text) = self { text } else { nil } }

  /// Setting a member replaces it in place, or appends it.
  subscript(name: String) -> JSONTree? {
    get { members.first { $0.name == name }?.value }
    set {
      var members = members
      let index = members.firstIndex { $0.name == name } ?? members.endIndex
      members.removeAll { $0.name == name }
      if let newValue { members.insert((name, newValue), at: index) }
      self = .object(members)
    }
  }

  /// Indented text for readable diffs. A short value stays on one line.
  func formatted(indent: String = "") -> String {
    let inner = indent + "  "
    let (open, close, items): (String, String, [String])
    switch self {
    case .literal(let text): return text
    case .string(let text): return Self.quoted(text)
    case .array(let elements):
      (open, close, items) = ("[", "]", elements.map { $0.formatted(indent: inner) })
    case .object(let members):
      (open, close) = ("{", "}")
      items = members.map { Self.quoted($0.name) + ": " + $0.value.formatted(indent: inner) }
    }
    // Print the items on one line if they fit. An item that already spans several lines is too long
    // to pass this check.
    if items.reduce(inner.utf8.count, { $0 + $1.utf8.count + 2 }) <= Limits.openAPIColumns {
      return open + items.joined(separator: ", ") + close
    }
    return "\(open)\n\(inner)\(items.joined(separator: ",\n" + inner))\n\(indent)\(close)"
  }

  private static func quoted(_ text: String) -> String {
    var json = JSONWriter(capacity: text.utf8.count + 2)
    json.value(text)
    return String(decoding: json.bytes, as: UTF8.self)
  }
}

extension JSONTree: ExpressibleByStringLiteral, ExpressibleByDictionaryLiteral {
  init(stringLiteral text: String) { self = .string(text) }
  init(dictionaryLiteral members: (String, JSONTree)...) { self = .object(members) }
}
