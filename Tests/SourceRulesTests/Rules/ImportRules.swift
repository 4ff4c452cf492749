enum ImportRules {
  static let all = [determinism, foundation]

  /// A deterministic module may import only deterministic modules. `Package.swift` cannot enforce
  /// this alone, because system modules can be imported without being declared.
  static let determinism = LintRule(name: "import only deterministic modules") { file in
    guard file.isDeterministic else { return [] }
    return file.imports.filter { !PackageModuleNames.deterministic.contains($0.module) }
      .map { .init(line: $0.line, note: "\($0.module) is not deterministic") }
  }

  /// Bans Foundation in tests of deterministic modules, so that those tests are reproducible too.
  static let foundation = LintRule(name: "no Foundation in tests of deterministic modules") {
    file in
    guard file.isTest, !file.needsOperatingSystem else { return [] }
    return file.imports.filter { $0.module.hasPrefix("Foundation") }
      .map { .init(line: $0.line, note: "use the standard library") }
  }
}
