import Testing

@testable import NodeConfig

@Suite("A node.yaml that a tool has written")
struct ToolOutputTests {
  private static let text = """
    ---
    # Source: a template
    ---
    x-common: &common {level: debug}
    log: {<<: *common, format: json}
    reads: {lease: False}
    tls: {clients: true}
    node: {name: true}
    backup:
      # to: /var/backups/quoin
    ---

    """

  @Test("Booleans, extensions, merges, empty sections and empty documents are read")
  func forms() throws {
    let values = try ConfigurationValues(ConfigurationFile(text: Self.text))
    let keys: [ConfigurationKey] = [.logLevel, .readsLease, .tlsClients, .nodeName, .backupTo]
    #expect(keys.map { values[$0] } == ["debug", "off", "on", "true", nil])
  }

  @Test("setup can edit it, and a Boolean is no change")
  func editing() throws {
    let file = try ConfigurationFile(text: Self.text)
    #expect(!file.hasSection("backup") && file.merging([(.readsLease, "off")])?.text == file.text)
    let edited = try #require(file.merging([(.backupTo, "/b"), (.readsLease, "True")]))
    #expect([edited[.backupTo], edited[.readsLease], edited[.logLevel]] == ["/b", "on", "debug"])
  }

  @Test("an empty section of no known name is still an error")
  func unknownSection() throws {
    let file = try ConfigurationFile(text: "bakup:\n")
    #expect(throws: ConfigurationError.self) { try file.values() }
  }

  @Test(
    "a surrogate pair is an escape only between double quotes",
    arguments: [
      (#""a\ud842\udfb7\uD83D\uDE00b""#, "a\u{20bb7}\u{1f600}b"),
      (#"'\ud842\udfb7'"#, #"\ud842\udfb7"#), (#"x\uD842\uDFB7"#, #"x\uD842\uDFB7"#),
      (#""\\\ud842\udfb7""#, "\\\u{20bb7}"), (#""\\ud842\\udfb7""#, #"\ud842\udfb7"#),
      (#""\U0010FFFD\ud842\udfb7""#, "\u{10FFFD}\u{20bb7}"), (#""\\ud842\udfb7""#, nil),
      (#""\udfb7\ud842""#, nil),
    ] as [(String, String?)])
  func surrogates(text: String, value: String?) {
    let bounds = YAMLBounds(values: 9, bytes: 99, depth: 1)
    #expect((try? YAMLComposer.compose(text, within: bounds))?.string == value)
  }
}
