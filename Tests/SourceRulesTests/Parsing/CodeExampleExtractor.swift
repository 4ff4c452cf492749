/// Extracts Swift examples from documents and doc comments.
enum CodeExampleExtractor {
  /// Returns the fenced Swift code blocks of a Markdown document.
  static func examples(inDocument text: String) -> [[Substring]] {
    fenced(text.split(separator: "\n", omittingEmptySubsequences: false))
  }

  /// Returns the fenced and indented examples in doc comments. Indented text counts only if it
  /// contains `let`, `var`, `try` or `func`.
  static func examples(inDocstringsOf text: String) -> [[Substring]] {
    let docstrings = text.split(separator: "\n").map { line -> Substring? in
      let trimmed = line.drop { $0 == " " }
      return trimmed.hasPrefix("///") ? trimmed.dropFirst(3) : nil
    }
    let indented = docstrings.split { $0?.hasPrefix("     ") != true }
      .map { $0.compactMap { $0 } }
      .filter { example in
        example.contains { line in
          line.split(separator: " ").contains { ["let", "var", "try", "func"].contains($0) }
        }
      }
    return fenced(docstrings.map { $0?.dropFirst() ?? "" }) + indented
  }

  private static func fenced(_ lines: [Substring]) -> [[Substring]] {
    var found: [[Substring]] = []
    var open: [Substring]?
    for line in lines {
      if line.hasPrefix("```") {
        if let open { found.append(open) }
        open = line == "```swift" ? [] : nil
      } else {
        open?.append(line)
      }
    }
    return found
  }

  /// Whether `source` contains the example line for line, ignoring indentation.
  static func appears(_ example: [Substring], in source: String) -> Bool {
    source.contains(unindented(example))
  }

  /// Joins the nonempty lines without their indentation, with a newline before and after each.
  static func unindented(_ lines: [Substring]) -> String {
    "\n" + lines.map { $0.drop { $0 == " " } }.filter { !$0.isEmpty }.joined(separator: "\n") + "\n"
  }
}
