import AddressDefinition
import BinaryCodec
import ClientProtocol
import ClusterManifest
import Foundation
import Testing

/// Each table follows the line `<!-- generated: NAME -->` of its page.
@Suite("The generated tables of docs/reference", .serialized)
struct ManualTests {
  private struct Page {
    private let path: String
    let lines: [String]

    init(_ name: String) throws {
      let root = #filePath.split(separator: "/", omittingEmptySubsequences: false).dropLast(3)
      path = root.joined(separator: "/") + "/docs/reference/" + name
      lines = try String(contentsOfFile: path, encoding: .utf8).components(separatedBy: "\n")
    }

    /// The table's lines, without its two header lines.
    func rows(of table: String) throws -> ArraySlice<String> {
      let marker = try #require(lines.firstIndex(of: "<!-- generated: \(table) -->"))
      return lines.dropFirst(marker + 4).prefix { $0.hasPrefix("|") }
    }

    func expect(_ table: String, toBe cells: [[String]]) throws {
      let (old, new) = (try rows(of: table), cells.map { "| \($0.joined(separator: " | ")) |" })
      guard ProcessInfo.processInfo.environment["QUOIN_UPDATE_MANUAL"] != nil else {
        #expect(Array(old) == new, "\(path) is out of date: run scripts/manual --update")
        return
      }
      let updated = lines[..<old.startIndex] + new + lines[old.endIndex...]
      try updated.joined(separator: "\n").write(toFile: path, atomically: true, encoding: .utf8)
    }
  }

  @Test("CONDITIONS.md has every code, with its meaning and kvctl's remedy")
  func conditions() throws {
    let page = try Page("CONDITIONS.md")
    let written = try page.rows(of: "conditions").map { $0.components(separatedBy: " | ") }
    let cells = try HealthCode.allCases.map { code in
      let name = "`\(code.rawValue)`"
      let row = try #require(written.first { $0[0] == "| \(name)" }, "add a row for \(name)")
      return [name, row[1], code.remedy]
    }
    try page.expect("conditions", toBe: cells)
  }

  @Test("APPLY-FIELDS.md has every field of an address and of a balancer")
  func fields() throws {
    let name = "APPLY-FIELDS.md"
    try Page(name).expect("address", toBe: ServiceAddressDefinition.fields.map(Self.cells))
    let balancer = ServiceAddressDefinition.Balancer.fields.filter { $0.key != "drained" }
    try Page(name).expect("balancer", toBe: balancer.map(Self.cells))
  }

  @Test(
    "APPLY-FIELDS.md names every key that the parser accepts",
    arguments: [
      "{}: 1", "addresses: [{}: 1]", "addresses: [{address: 10.0.0.1, balancers: [{}: 1]}]",
      "roles: [{}: 1]", "roles: [{name: a, permissions: [{}: 1]}]", "users: [{}: 1]",
      "quotas: [{}: 1]",
    ])
  func keys(template: String) throws {
    let file = template.replacing("{}", with: "unknown") + "\n"
    let error = #expect(throws: ManifestError.self) { try Manifest(parsing: Bytes(file.utf8)) }
    let list = try #require("\(error as Any)".firstMatch(of: /the keys are ([a-z0-9_, ]+)/))
    let page = try Page("APPLY-FIELDS.md").lines.joined()
    for key in list.1.split(separator: ", ") { #expect(page.contains("`\(key)`"), "\(key)") }
  }

  private static func cells<Record>(of field: DefinitionField<Record>) -> [String] {
    let value =
      switch field.kind {
      case .text: "text"
      case .number: "number"
      case .flag: "`true`, `false`"
      case .duration: "duration"
      case .choice(let names): names.map { "`\($0)`" }.joined(separator: ", ")
      }
    return [
      "`\(field.key)`", field.maxItems.map { "list of up to \($0)" } ?? value,
      field.isRequired ? "required" : field.defaultText.map { "`\($0)`" } ?? "",
      field.help,
    ]
  }
}
