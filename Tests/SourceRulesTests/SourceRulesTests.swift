import Testing

@Suite("Source rules")
struct SourceRulesTests {
  @Test("every source keeps every rule")
  func everySource() {
    let files = SourceTree.repository.files
    #expect(!files.isEmpty)
    for violation in LintRule.violations(in: files) { Issue.record("\(violation)") }
  }

  @Test("every exception is still needed")
  func exceptions() {
    for exception in LintExemption.all {
      let isUsed = SourceTree.repository.files.contains { file in
        LintRule.all.contains { rule in
          rule.findings(file).contains { exception.covers($0, of: rule, in: file) }
        }
      }
      #expect(isUsed, "\(exception.path) keeps '\(exception.rule)' by now")
    }
  }

  @Test("Package.swift and the tree in ARCHITECTURE.md list the modules under Sources")
  func moduleTree() {
    let files = SourceTree.repository.files.filter { $0.module != nil }
    #expect(
      Set(files.compactMap(\.module))
        == PackageModuleNames.deterministic.union(PackageModuleNames.io))
    let actual = files.map { file in
      file.path.split(separator: "/")[1...2].joined(separator: "/")
        + (file.isDeterministic ? "*" : "")
    }
    let tree = SourceTree.repository.text(of: "docs/internals/ARCHITECTURE.md")
      .split(separator: "\n").drop { $0 != "Sources/" }.dropFirst().prefix { $0.hasPrefix(" ") }
    var directory: Substring = ""
    var documented: Set<String> = []
    for word in tree.joined().split(separator: " ") {
      if word.hasSuffix("/") { directory = word } else { documented.insert("\(directory)\(word)") }
    }
    #expect(documented.symmetricDifference(actual) == [])
  }
}
