import ArgumentParser
import Foundation
import Testing

@testable import kvctl

@Suite("docs/reference/KVCTL.md")
struct ManualTests {
  @Test("has every command, and no other")
  func commands() throws {
    let root = #filePath.split(separator: "/", omittingEmptySubsequences: false).dropLast(3)
    let path = root.joined(separator: "/") + "/docs/reference/KVCTL.md"
    let text = try String(contentsOfFile: path, encoding: .utf8)
    let documented = text.matches(of: /\n\| `([a-z]+)` \|/).map { String($0.output.1) }
    let commands = Kvctl.configuration.subcommands.compactMap { $0.configuration.commandName }
    #expect(documented.sorted() == commands.sorted())
  }
}
