import ClientProtocol
import Foundation
import Testing

@testable import HTTPAPI

@Suite("docs/reference/API.md")
struct ReferenceTests {
  private static let text: String = {
    let root = #filePath.split(separator: "/", omittingEmptySubsequences: false).dropLast(3)
    let path = root.joined(separator: "/") + "/docs/reference/API.md"
    return (try? String(contentsOfFile: path, encoding: .utf8)) ?? ""
  }()

  /// The rows of the Markdown table whose first column is headed `title`.
  private static func rows(of title: String) -> [String] {
    let lines = text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
    guard let head = lines.firstIndex(where: { $0.hasPrefix("| \(title) |") }) else { return [] }
    return Array(lines[(head + 2)...].prefix { $0.hasPrefix("|") })
  }

  @Test("lists exactly the routes, with their summaries")
  func routes() {
    let expected = Routes.table.map { "| `\($0.method.name) \($0.path)` | \($0.summary) |" }
    #expect(Self.rows(of: "request") == expected)
  }

  @Test("lists exactly the parameters, with their summaries")
  func parameters() {
    var expected: [String] = []
    for parameter in Routes.table.flatMap(\.parameters) {
      let row = "| `\(parameter.name)` | \(parameter.summary) |"
      if !expected.contains(row) { expected.append(row) }
    }
    #expect(Self.rows(of: "parameter") == expected)
  }

  @Test("has every error and its status", arguments: ClientError.Code.allCases)
  func errors(code: ClientError.Code) {
    let row = Self.text.split(separator: "\n").first {
      $0.hasPrefix("| `") && $0.contains("`\(code.rawValue)`")
    }
    let status = "| \(HTTPStatusMapping.status(of: code)) |"
    #expect(row?.contains(status) == true, "\(code.rawValue) \(status)")
  }
}
