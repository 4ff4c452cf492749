/// Runs a lint rule on a synthetic source file.
enum LintFixture {
  static let deterministicPath = "Sources/Raft/Replica/Sample.swift"
  static let ioPath = "Sources/Server/NodeRuntime/Sample.swift"

  /// Returns the line numbers at which `rule` reports a violation in `text`.
  static func lines(_ rule: LintRule, _ text: String, at path: String = deterministicPath) -> [Int]
  {
    rule.findings(SourceFile(path: path, text: text)).map(\.line)
  }
}
