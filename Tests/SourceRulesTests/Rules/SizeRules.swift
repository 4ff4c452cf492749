/// Limits the length of lines and functions.
enum SizeRules {
  static let all = [
    lineLength, functionLength,
  ]

  static let maxColumns = 100
  static let maxFunctionLines = 70

  static let lineLength = LintRule(name: "line length") { file in
    zip(1..., file.lines).filter { $0.1.count > maxColumns }.map { number, line in
      .init(line: number, note: "\(line.count) columns, at most \(maxColumns)")
    }
  }

  static let functionLength = LintRule(name: "function length") { file in
    file.declarations.filter { !$0.isType && $0.keyword != "extension" }
      .filter { $0.lineCount > maxFunctionLines }.map {
        .init(
          line: $0.firstLine,
          note: "\($0.name) has \($0.lineCount) lines, at most \(maxFunctionLines)")
      }
  }
}
