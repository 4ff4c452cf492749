/// The examples in Swift that documents and docstrings show.
enum ExampleReader {
  /// What stands in a document between lines of three backquotes, when the first one says Swift.
  static func examples(inDocument text: String) -> [[Substring]] {
    fenced(text.split(separator: "\n", omittingEmptySubsequences: false))
  }

  /// Fenced or indented examples of a source's docstrings. Indented text that calls and declares
  /// nothing is an example of something else.
  static func examples(inDocstringsOf text: String) -> [[Substring]] {
    let docstrings = text.split(separator: "\n").map { line -> Substring? in
      let words = line.drop { $0 == " " }
      return words.hasPrefix("///") ? words.dropFirst(3) : nil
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

  /// Whether the example stands in `source`, line for line, however far it is indented there.
  static func stands(_ example: [Substring], in source: String) -> Bool {
    source.contains(unindented(example))
  }

  /// The lines without their indentation, each behind a line end; empty ones are left out.
  static func unindented(_ lines: [Substring]) -> String {
    "\n" + lines.map { $0.drop { $0 == " " } }.filter { !$0.isEmpty }.joined(separator: "\n") + "\n"
  }
}
