/// Exempts a file from a rule, with a reason. A test fails if an exemption is no longer needed.
struct LintExemption: Sendable {
  let path: String
  let rule: String
  let reason: String

  func covers(_ finding: LintRule.Finding, of rule: LintRule, in file: SourceFile) -> Bool {
    file.path == path && rule.name == self.rule
  }

  static let all: [LintExemption] = [
    LintExemption(
      path: "Sources/Raft/RaftTypes/Identifiers.swift", rule: "file name",
      reason: "numbers with a type of their own, a few lines each, read together"),
    LintExemption(
      path: "Tests/TestTraits/RealTimeTrait.swift", rule: "no sleep in tests",
      reason: "it measures the processor time of other tests over an interval"),
    LintExemption(
      path: "Jepsen-style/Sources/Exemptions/SimulatorExemption.swift", rule: "function length",
      reason: "its switches are tables, and the compiler checks that they are complete"),
  ]
}
