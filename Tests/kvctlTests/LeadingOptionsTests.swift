import Testing

@testable import kvctl

@Suite("Options before the subcommand")
struct LeadingOptionsTests {
  private func moved(_ line: String) -> String {
    LeadingOptionReorderer.moved(line.split(separator: " ").map(String.init)).joined(separator: " ")
  }

  @Test("leading options are moved directly after the subcommand")
  func moves() {
    #expect(
      moved("--endpoints 10.77.0.11:7379 status -o json")
        == "status --endpoints 10.77.0.11:7379 -o json")
    #expect(moved("-o json member add 4") == "member add -o json 4")
    #expect(moved("--help status") == "status --help")
  }

  @Test("a key that is called like a subcommand stays a key")
  func keys() {
    #expect(moved("put status get") == "put status get")
    #expect(moved("--timeout 1s put status get") == "put --timeout 1s status get")
  }

  @Test("arguments without a leading option or a subcommand are unchanged")
  func stays() {
    #expect(moved("status -o json") == "status -o json")
    #expect(moved("--help") == "--help")
    #expect(moved("help status") == "help status")
    #expect(moved("---completion status -- x") == "---completion status -- x")
    #expect(moved("") == "")
  }

  @Test("the options arrive where the command looks for them, and count as given")
  func parsed() throws {
    let one = try #require(
      try Kvctl.parsed(["--endpoints", "a:1", "--timeout", "1s", "status"]) as? StatusCommand)
    #expect(one.connection.endpoints == "a:1")
    let again = ["--endpoints", "a:1", "status", "--endpoints", "b:2"]
    #expect(throws: (any Error).self) { try Kvctl.parsed(again) }
  }

  @Test("an unsupported option is rejected before the subcommand too")
  func refused() {
    #expect(throws: (any Error).self) {
      try Kvctl.parsed(["--endpoints", "a:1", "cluster", "down"])
    }
  }
}
