import NodeConfig
import Testing

@Suite("Settings with two readings")
struct AmbiguousSettingTests {
  private func values(_ text: String) throws -> ConfigurationValues {
    try ConfigurationValues(ConfigurationFile(text: text))
  }

  @Test(
    "an error names the readings",
    arguments: [
      ("history.keep: 1,5h", "can mean 1.5 or"), ("history.keep: [1,5h]", "can mean 1.5 or"),
      ("memory.limit: 1,5GiB", "can mean 1.5 or"), ("memory.limit: 1.500MB", "can mean 1500 or"),
      ("backup.every: 3.600s", "can mean 3600 or"), ("node.data: /Z\u{FFFD}rich", "not UTF-8"),
      ("log: {level: info}\nlog.level: debug", "keep one"),
    ])
  func rejected(text: String, problem: String) {
    let error = #expect(throws: ConfigurationError.self) { try values(text) }
    #expect(error?.description.contains(problem) == true)
  }

  @Test("a list of a count and an age has one reading")
  func list() throws {
    #expect(try values("history.keep: [500, 24h]").list(.historyKeep) == ["500", "24h"])
  }

  @Test("a variable is checked like the file")
  func variable() {
    #expect(throws: ConfigurationError.self) {
      try ConfigurationValues(
        NodeCommandLine(["kvnode"]), environment: ["QUOIN_HISTORY_KEEP": "1,5h"])
    }
  }

  @Test(
    "a space joins a number to its unit, and nothing else",
    arguments: [
      ("24h,1000000", ["24h", "1000000"]), ("1000000,1.5h", ["1000000", "1.5h"]),
      ("5, 24 h", ["5", "24h"]), ("1h 30m", ["1h30m"]), ("0.125h", ["0.125h"]), ("1 5h", ["1 5h"]),
    ])
  func lists(text: String, items: [String]) throws {
    #expect(try values("history.keep: \(text)").list(.historyKeep) == items)
    #expect(try values("http.names: a b").list(.httpNames) == ["a b"])
  }

  @Test("null is no value, not a name", arguments: ["null", "~"])
  func null(text: String) throws {
    #expect(try values("node.data: \(text)")[.nodeData] == "")
  }
}
