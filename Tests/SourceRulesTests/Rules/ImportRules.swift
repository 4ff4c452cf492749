enum ImportRules {
  static let all = [determinism, foundation]

  /// `Package.swift` checks declared dependencies, but system modules need no declaration.
  static let determinism = LintRule(name: "import only deterministic modules") { file in
    guard file.isDeterministic else { return [] }
    return file.imports.filter { !Modules.deterministic.contains($0.module) }
      .map { .init(line: $0.line, note: "\($0.module) is not deterministic") }
  }

  /// Tests of deterministic modules must be reproducible too.
  static let foundation = LintRule(name: "no Foundation in tests of deterministic modules") {
    file in
    guard file.isTest, !file.needsOperatingSystem else { return [] }
    return file.imports.filter { $0.module.hasPrefix("Foundation") }
      .map { .init(line: $0.line, note: "use the standard library") }
  }
}
