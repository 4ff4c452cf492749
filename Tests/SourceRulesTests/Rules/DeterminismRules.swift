/// Rejects constructs that could make two replicas, or two runs of one seed, diverge.
enum DeterminismRules {
  static let all = [unorderedCollections, exhaustiveSwitches]

  /// Bans `Dictionary` and `Set` in deterministic modules. Only their iteration order is
  /// nondeterministic, but a token scan cannot tell whether code iterates.
  static let unorderedCollections = LintRule(name: "no hashed collection in deterministic modules")
  {
    file in
    guard file.isDeterministic else { return [] }
    let note = "its order differs between runs; use Determinism.SortedMap or an array"
    let named = file.swiftTokens.filter { ["Dictionary", "Set"].contains($0.text) }.map(\.line)
    return (named + linesWithDictionarySugar(file.swiftTokens)).sorted()
      .map { .init(line: $0, note: note) }
  }

  /// Matches `[Key: Value]`, `[key: value]` and `[:]`, but not `list[label: 1]` or `[a ? b : c]`.
  private static func linesWithDictionarySugar(_ tokens: [Token]) -> [Int] {
    var open: [(mark: String, isSubscript: Bool, sawQuestionMark: Bool)] = []
    var lines: [Int] = []
    for (index, token) in tokens.enumerated() {
      switch token.text {
      case "[", "(", "{":
        let isSubscript =
          index > 0 && token.isAttached
          && (tokens[index - 1].isWord || [")", "]", "?", ">"].contains(tokens[index - 1].text))
        open.append((token.text, isSubscript, false))
      case "]", ")", "}":
        _ = open.popLast()
      case "?" where !token.isAttached && !open.isEmpty:
        open[open.count - 1].sawQuestionMark = true
      case ":":
        if let last = open.last, last.mark == "[", !last.isSubscript, !last.sawQuestionMark {
          lines.append(token.line)
        }
      default:
        break
      }
    }
    return lines
  }

  /// Bans `default` in switches over enums in deterministic modules, so that the compiler flags
  /// every switch when a case is added. All enums there are defined in this package.
  static let exhaustiveSwitches = LintRule(name: "no default over our enums") { file in
    guard file.isDeterministic else { return [] }
    var switches: [(depth: Int, sawOwnCase: Bool, line: Int?)] = []
    var depth = 0
    var findings: [LintRule.Finding] = []
    for (index, token) in file.swiftTokens.enumerated() {
      if token.text == "switch" { switches.append((depth + 1, false, nil)) }
      if token.text == "{" { depth += 1 }
      if token.text == "}" {
        if let last = switches.last, last.depth == depth {
          switches.removeLast()
          if last.sawOwnCase, let line = last.line {
            findings.append(.init(line: line, note: "name every case"))
          }
        }
        depth -= 1
      }
      guard let last = switches.last, last.depth == depth else { continue }
      if token.text == "case", file.tokens.opensOwnCase(index) {
        switches[switches.count - 1].sawOwnCase = true
      }
      if token.text == "default", file.tokens.follows(index, ":") {
        switches[switches.count - 1].line = token.line
      }
    }
    return findings
  }
}

extension [Token] {
  /// Matches `case .name` and `case (.name`, except for the cases of `Optional`.
  fileprivate func opensOwnCase(_ index: Int) -> Bool {
    let pattern = self[(index + 1)...].drop { ["(", "let"].contains($0.text) }
    guard pattern.first?.text == ".", let name = pattern.dropFirst().first else { return false }
    return name.isWord && !["some", "none"].contains(name.text)
  }
}
