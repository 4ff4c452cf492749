import Foundation

/// Extracts the repository paths that a Markdown document refers to.
enum MarkdownPathExtractor {
  private static let topLevelDirectories = [
    "Sources", "Tests", "Jepsen-style", "docs", "scripts", ".ci",
  ]

  /// Returns the targets of relative links and the paths in code spans, relative to the repository
  /// root.
  static func names(in text: String, at document: String) -> [String] {
    let directory = document.split(separator: "/").dropLast().joined(separator: "/")
    let links = text.split(separator: "](").dropFirst()
      .map { String($0.prefix { $0 != ")" && $0 != "#" }) }
      .filter { !$0.isEmpty && !$0.contains("://") }
      .map { directory.isEmpty ? $0 : "\(directory)/\($0)" }
    let quotes = text.split(separator: "`", omittingEmptySubsequences: false).enumerated()
      .filter { $0.offset % 2 == 1 }
      .compactMap { $0.element.split(separator: " ").first.map(String.init) }
    return links + quotes.compactMap(path)
  }

  /// Returns nil if the code span is not a repository path.
  private static func path(_ codeSpan: String) -> String? {
    let parts = codeSpan.split(separator: "/")
    guard parts.count > 1, let top = parts.first, !codeSpan.hasPrefix("/") else { return nil }
    return topLevelDirectories.contains(String(top)) ? codeSpan : nil
  }
}

extension SourceTree {
  /// Whether the repository holds this file or folder.
  func has(_ path: String) -> Bool { FileManager.default.fileExists(atPath: "\(root)/\(path)") }
}
