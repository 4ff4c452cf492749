/// Requires each file to contain one main type and be named after it.
enum NameRules {
  static let all = [fileName, vagueFileNames, mainType, limits]

  /// The maximum length, in lines, of a type that shares a file with the file's main type.
  static let maxSecondaryTypeLines = 60

  /// File names that SwiftPM requires, and that need not match a type.
  private static let reservedNames = ["main", "Package"]

  /// `Type.swift` must declare `Type`, and `Type+Topic.swift` must extend it. A plural name such as
  /// `Responses.swift` may declare several types with that suffix.
  static let fileName = LintRule(name: "file name") { file in
    let declaresNothing = file.declarations.allSatisfy { $0.keyword == "import" }
    guard file.isSwift, !reservedNames.contains(file.stem), !declaresNothing else { return [] }
    let parts = file.stem.split(separator: "+", maxSplits: 1)
    let wanted = String(parts[0])
    let candidates = file.declarations.filter { $0.keyword == "extension" || $0.isType }
    guard !candidates.contains(where: { $0.corresponds(to: wanted) }) else { return [] }
    let kind = wanted.dropLast()
    if wanted.hasSuffix("s"), candidates.filter({ $0.name.hasSuffix(kind) }).count > 1 { return [] }
    return [.init(line: 1, note: "declares or extends no \(wanted)")]
  }

  /// Rejects catch-all file names, which attract unrelated code.
  static let vagueFileNames = LintRule(name: "no catch-all files") { file in
    let vagueFileNames = ["Util", "Helper", "Common", "Extension", "Misc"]
    return vagueFileNames.filter { file.path.contains($0) }
      .map { .init(line: 1, note: "\($0): name the file after its duty") }
  }

  static let mainType = LintRule(name: "one main type a file") { file in
    let types = file.declarations.filter {
      $0.isTopLevel && Declaration.typeKeywords.contains($0.keyword)
    }
    return types.filter { !$0.corresponds(to: file.stem) && types.count > 1 }
      .filter { $0.lineCount > maxSecondaryTypeLines }
      .map {
        .init(
          line: $0.firstLine,
          note: "\($0.name) has \($0.lineCount) lines: it deserves \($0.name).swift")
      }
  }

  /// A module's limits must be declared together in Limits.swift.
  static let limits = LintRule(name: "limits in Limits.swift") { file in
    guard file.module != nil, file.stem != "Limits" else { return [] }
    return file.declarations.filter { declaration in
      declaration.modifiers.contains("static") && declaration.keyword == "let"
        && ["max", "most", "limit"].contains { declaration.name.lowercased().hasPrefix($0) }
    }.map { .init(line: $0.firstLine, note: "\($0.name) belongs to this module's Limits.swift") }
  }
}

extension Declaration {
  /// Whether any component of the dotted name equals the file stem's type name: `A.B` matches `A`
  /// and `B`.
  fileprivate func corresponds(to name: String) -> Bool {
    name.split(separator: "+").first.map { name in
      self.name.split(separator: ".").contains(name)
    } ?? false
  }
}
