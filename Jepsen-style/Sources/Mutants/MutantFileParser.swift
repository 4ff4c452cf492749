/// Parses a mutant file. Mutants/README.md describes the format.
struct MutantFileParser {
  private let name: String
  private var summary: [String] = []
  private var fields: [(key: String, value: String, line: Int)] = []
  private var hunks: [Mutant.Hunk] = []
  private var source: String?
  // The hunk that is being read.
  private var original: [Substring] = []
  private var replacement: [Substring] = []

  private init(_ name: String) { self.name = name }

  /// Parses the text of a mutant file.
  /// - Parameter name: The file name without its extension.
  static func read(_ text: String, name: String) throws(MutantError) -> Mutant {
    var parser = MutantFileParser(name)
    var count = 0
    for line in text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline) {
      count += 1
      try parser.parseLine(line, count)
    }
    try parser.closeHunk(count)
    return try parser.mutant(count)
  }

  private mutating func parseLine(_ line: Substring, _ number: Int) throws(MutantError) {
    let rest = line.dropFirst()
    switch line.first {
    case nil: try closeHunk(number)
    case "#": summary.append(String(rest.drop { $0 == " " }))
    case "-": original.append(rest)
    case "+": replacement.append(rest)
    case " ":
      original.append(rest)
      replacement.append(rest)
    case _:
      guard let colon = line.firstIndex(of: ":") else {
        throw syntaxError(number, "is no field, and begins with none of '-', '+', ' ' and '#'")
      }
      let value = String(line[line.index(after: colon)...].drop { $0 == " " })
      if line.hasPrefix("source:") {
        try closeHunk(number)
        source = value
      } else {
        fields.append((String(line[..<colon]), value, number))
      }
    }
  }

  private mutating func closeHunk(_ number: Int) throws(MutantError) {
    guard !original.isEmpty || !replacement.isEmpty else { return }
    guard !original.isEmpty else { throw syntaxError(number, "nothing says where these lines go") }
    guard original != replacement else { throw syntaxError(number, "nothing is changed here") }
    guard let source else { throw syntaxError(number, "'source:' is missing before these lines") }
    hunks.append(
      Mutant.Hunk(
        source: source, original: original.joined(separator: "\n"),
        replacement: replacement.joined(separator: "\n")))
    (original, replacement) = ([], [])
  }

  private func mutant(_ end: Int) throws(MutantError) -> Mutant {
    for field in fields where !["pitfalls", "profile", "nodes", "test"].contains(field.key) {
      throw syntaxError(field.line, "'\(field.key)' is no field")
    }
    guard !summary.isEmpty else { throw syntaxError(end, "a sentence behind '#' is missing") }
    guard !hunks.isEmpty else { throw syntaxError(end, "no line is replaced") }
    return Mutant(
      name: name, summary: summary.joined(separator: " "), pitfalls: try numbers("pitfalls"),
      profile: value("profile"), nodes: try numbers("nodes").first, test: value("test"),
      hunks: hunks)
  }

  private func value(_ key: String) -> String? { fields.last { $0.key == key }?.value }

  private func numbers(_ key: String) throws(MutantError) -> [Int] {
    guard let field = fields.last(where: { $0.key == key }) else { return [] }
    var numbers: [Int] = []
    for part in field.value.split(whereSeparator: { $0 == "," || $0 == " " }) {
      guard let number = Int(part) else { throw syntaxError(field.line, "'\(part)' is no number") }
      numbers.append(number)
    }
    return numbers
  }

  private func syntaxError(_ line: Int, _ reason: String) -> MutantError {
    .malformed(mutant: name, line: line, reason: reason)
  }
}
