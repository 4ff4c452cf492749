/// The modules under `Sources`, as `Package.swift` declares them.
enum PackageModuleNames {
  static let deterministic = names(in: "deterministicTargets")
  static let io = names(in: "ioTargets")

  private static func names(in list: String) -> Set<String> {
    let lines = SourceTree.repository.text(of: "Package.swift").split(separator: "\n")
      .drop { !$0.hasPrefix("let \(list):") }.prefix { $0 != "]" }
    return Set(lines.joined().matches(of: /Sources\/\w+\/(\w+)/).map { String($0.1) })
  }
}

extension SourceFile {
  var isDeterministic: Bool { module.map(PackageModuleNames.deterministic.contains) ?? false }

  /// Whether a test covers code that does I/O, or reads files itself.
  var needsOperatingSystem: Bool {
    imports.contains { PackageModuleNames.io.contains($0.module) }
      || [
        "Tests/SourceRulesTests/", "Tests/ConformanceTests/", "Tests/FuzzCorpusTests/",
        "Jepsen-style/Tests/MutantsTests/", "Jepsen-style/Tests/faultlabTests/",
      ]
      .contains(where: path.hasPrefix)
  }
}
