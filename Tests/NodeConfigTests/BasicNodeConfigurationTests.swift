import NetworkTypes
import NodeConfig
import Testing

@Suite("node.yaml")
struct BasicNodeConfigurationTests {
  private static let node = BasicNodeConfiguration(
    id: 7, data: "/var/lib/quoin", client: HostPort(host: "::1", port: 7381),
    peer: HostPort(host: "10.0.0.1", port: 7391))

  private func read(_ text: String) throws -> BasicNodeConfiguration? {
    BasicNodeConfiguration(try ConfigurationFile(text: text))
  }

  private func edited(_ text: String, for node: BasicNodeConfiguration = node) throws -> String? {
    try ConfigurationFile(text: text).merging(node.values)?.text
  }

  @Test(
    "every YAML spelling gives the same node",
    arguments: [
      """
      node:  # our first one
        id: 7  # not 1
        data: '/var/lib/quoin'
      listen:
        client: '[::1]:7381'
        peer: 10.0.0.1:7391 # private
      """,
      "node: {id: 7, data: /var/lib/quoin}\nlisten: {client: '::1:7381', peer: '10.0.0.1:7391'}",
      """
      node.id: "7"
      node.data: /var/lib/quoin
      listen.client: "[::1]:7381"
      listen.peer: 10.0.0.1:7391
      key-of-a-newer-version: {a: {b: c}}
      """,
    ])
  func spellings(text: String) throws {
    #expect(try read(text) == Self.node)
    #expect(try read(text.replacing("\n", with: "\r\n")) == Self.node)
  }

  @Test("a node without an ID or a listen address is not read")
  func missing() throws {
    #expect(try read("node:\n  id: 1\n") == nil)
    #expect(try read("id: 1\nclient: a:1\npeer: b:2\n") == nil)
  }

  @Test("only a virtual IP with a port is an endpoint")
  func virtualAddress() throws {
    func address(_ section: String) throws -> HostPort? {
      try read(Self.node.text + "vip: \(section)")?.virtualAddress
    }
    #expect(try address("{address: ['127.0.0.100:7379']}") == HostPort("127.0.0.100:7379"))
    #expect(try address("{mode: interface, address: 'fd00::100'}") == nil)
  }

  @Test("editing keeps comments, layout and other keys")
  func editing() throws {
    let before = """
      # Zürich
      node:
          id: 1   # assigned by setup
          data:  # on the SSD
      listen: {client: 'é:1', peer: "127.0.0.1:7380"}  # both
      log:
        level: debug

      """
    let after = """
      # Zürich
      node:
          id: 7   # assigned by setup
          data: /var/lib/quoin  # on the SSD
      listen: {client: "[::1]:7381", peer: "10.0.0.1:7391"}  # both
      log:
        level: debug

      """
    #expect(try edited(before) == after)
    #expect(try edited(after) == after)
    #expect(try edited(before.replacing("\n", with: "\r\n")) == after.replacing("\n", with: "\r\n"))
  }

  @Test("a path with YAML's special characters is quoted")
  func quoting() throws {
    var node = Self.node
    node.data = #"/srv/a #1: "b\c""#
    let template = "node: {id: 1, data: x}\nlisten: {client: x, peer: x}"
    let text = try #require(try edited(template, for: node))
    #expect(try read(text) == node)
    #expect(try edited(text).flatMap(read) == Self.node)
  }

  @Test("a file is not edited if another key would change")
  func notEditable() throws {
    let text = "node: {id: &n 1, data: x}\nlisten: {client: x, peer: x}\nbackup: {keep: *n}"
    #expect(try edited(text) == nil)
  }

  @Test("missing keys are appended, to a section that exists or not")
  func appending() throws {
    let text = try #require(try edited("node: {id: 1}  # no line end"))
    #expect(try read(text) == Self.node)
    #expect(text.contains("\nnode.data: ") && text.contains("\nlisten:\n  client: "))
    #expect(try edited(text) == text)
  }

  @Test("the keys of a new section are appended in any order")
  func interleavedSections() throws {
    let file = try ConfigurationFile(text: "profile: lan")
      .merging([(.backupTo, "/b"), (.logLevel, "debug"), (.backupKeep, "14")])
    #expect([file?[.backupTo], file?[.logLevel], file?[.backupKeep]] == ["/b", "debug", "14"])
  }

  @Test("a section is found however it is written")
  func sections() throws {
    for text in ["vip:\n  mode: none", "'vip': {}", "vip.mode: none"] {
      #expect(try ConfigurationFile(text: text).hasSection("vip"))
    }
    #expect(try !ConfigurationFile(text: "# vip:\nvips: 1").hasSection("vip"))
  }
}
