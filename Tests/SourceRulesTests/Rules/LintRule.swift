/// A named source check that reports the offending lines of a file.
struct LintRule: Sendable {
  struct Finding: Equatable, Sendable {
    let line: Int
    let note: String
  }

  let name: String
  let findings: @Sendable (SourceFile) -> [Finding]

  static let all: [LintRule] =
    SizeRules.all + BannedTokenRules.all + DeterminismRules.all + ImportRules.all + NameRules.all
    + LevelRules.all

  /// Returns all violations without an exemption, formatted as `file:line: rule: note`.
  static func violations(in files: [SourceFile], of rules: [LintRule] = all) -> [String] {
    files.flatMap { file in
      rules.flatMap { rule in
        rule.findings(file).filter { finding in
          !LintExemption.all.contains { $0.covers(finding, of: rule, in: file) }
        }.map { "\(file.path):\($0.line): \(rule.name): \($0.note)" }
      }
    }
  }
}
