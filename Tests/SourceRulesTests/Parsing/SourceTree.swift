import Foundation

/// The repository's source files, parsed for the lint rules.
struct SourceTree {
  let root: String
  let files: [SourceFile]

  /// The repository that this file belongs to.
  static let repository = SourceTree(
    root: #filePath.split(separator: "/", omittingEmptySubsequences: false).dropLast(4)
      .joined(separator: "/"))

  private init(root: String) {
    self.root = root
    files = ["Sources", "Tests", "Jepsen-style"].flatMap { top -> [SourceFile] in
      let below = (try? FileManager.default.subpathsOfDirectory(atPath: "\(root)/\(top)")) ?? []
      return below.sorted().compactMap { Self.read("\(top)/\($0)", in: root) }
    }
  }

  /// Returns the contents of the file at a repository-relative path, or an empty string if it
  /// cannot be read.
  func text(of path: String) -> String {
    (try? String(contentsOfFile: "\(root)/\(path)", encoding: .utf8)) ?? ""
  }

  private static func read(_ path: String, in root: String) -> SourceFile? {
    let isHidden = path.split(separator: "/").contains { $0.hasPrefix(".") }
    guard !isHidden, [".swift", ".c", ".h"].contains(where: path.hasSuffix),
      let text = try? String(contentsOfFile: "\(root)/\(path)", encoding: .utf8)
    else { return nil }
    return SourceFile(path: path, text: text)
  }
}
