import AddressDefinition
import ArgumentParser
import ClusterAdmin
import Testing

@testable import kvctl

@Suite("Health checks in kvctl")
struct CheckOptionTests {
  @Test("--check may be repeated, and replaces all earlier checks")
  func repeated() throws {
    var definition = ServiceAddressDefinition("10.0.0.1")
    for checks in [["process:a", "program:b c,d", "process:e"], ["process:f"]] {
      let words = ["address", "set", "web"] + checks.flatMap { ["--check", $0] }
      let parsed = try Kvctl.parsed(words)
      let command = try #require(parsed as? AddressSetCommand)
      try command.edit(&definition)
      #expect(definition.check == checks.first)
      #expect(definition.extraChecks == Array(checks.dropFirst()))
    }
  }

  @Test("a bug report has no arguments or output of checks")
  func report() {
    let line = #"{"extra_checks":["program:a '\"secret'"],"output":"a \" secret","name":"web"}"#
    let text = DiagnosticReport([line]).text
    #expect(!text.contains("secret") && text.contains("web"))
  }
}
