import Determinism
import Foundation
import Logging
import NetworkTypes
import NodeConfig
import RaftCore
import RaftTypes
import Replica
import Testing

@testable import QuoinServer

@Suite("Configuration of kvnode")
struct ConfigurationTests {
  private static let whole = """
    node:
      id: 7
      data: /tmp/quoin/7
    listen:
      client: "127.0.0.1:7387"
      peer: "[::1]:7397"
    vip:
      address: "127.0.0.100:7379"
      mode: loopback
    profile: wan
    log:
      level: debug
    """

  private func load(
    _ text: String?, _ flags: [String] = [], _ environment: [String: String] = [:]
  ) throws -> NodeConfiguration {
    guard let text else {
      return try NodeConfiguration.load(["kvnode"] + flags, environment: environment)
    }
    let file = try TemporaryFile(text)
    let arguments = ["kvnode", "--config", file.path] + flags
    let result = try NodeConfiguration.load(arguments, environment: environment)
    withExtendedLifetime(file) {}
    return result
  }

  private func fault(
    _ text: String?, _ flags: [String] = [], _ environment: [String: String] = [:]
  ) -> String {
    let error = #expect(throws: ConfigurationFault.self) {
      try load(text, flags, environment)
    }
    return error.map { "\($0)" } ?? "nothing"
  }

  @Test("a file says everything")
  func file() throws {
    let configuration = try load(Self.whole)
    #expect(configuration.id == NodeID(7))
    #expect(configuration.data == "/tmp/quoin/7")
    #expect(configuration.client == Endpoint("127.0.0.1:7387"))
    #expect(configuration.peer.description == "[::1]:7397")
    #expect(configuration.virtualAddress.text == "127.0.0.100:7379")
    #expect(configuration.consensus == .wan)
    #expect(configuration.logLevel == .debug)
  }

  @Test("a flag wins over the environment, the environment over the file")
  func precedence() throws {
    let environment = ["QUOIN_NODE_ID": "8", "QUOIN_PROFILE": "lan-fast"]
    let configuration = try load(Self.whole, ["--node-id", "9"], environment)
    #expect(configuration.id == NodeID(9))
    #expect(configuration.consensus == .lanFast)
    #expect(configuration.logLevel == .debug)
  }

  @Test(
    "lease reads are off unless asked for",
    arguments: [("", false), ("off", false), ("on", true), ("'on'", true)])
  func leaseReads(_ word: String, _ expected: Bool) throws {
    let text = word.isEmpty ? Self.whole : Self.whole + "\nreads:\n  lease: \(word)"
    #expect(try load(text).consensus.leaseReads == expected)
  }

  @Test("flags alone, or the environment alone, are enough")
  func withoutFile() throws {
    let flags = [
      "--node-id", "1", "--node-data=/tmp/a", "--listen-client", "127.0.0.1:1",
      "--listen-peer", "127.0.0.1:2",
    ]
    let byFlags = try load(nil, flags)
    #expect(byFlags.id == NodeID(1) && byFlags.data == "/tmp/a")
    #expect(byFlags.virtualAddress == .none && byFlags.consensus == .lan)
    #expect(byFlags.logLevel == .info)
    let byEnvironment = try load(
      nil, [],
      [
        "QUOIN_NODE_ID": "2", "QUOIN_NODE_DATA": "/tmp/b", "QUOIN_LISTEN_CLIENT": "127.0.0.1:1",
        "QUOIN_LISTEN_PEER": "127.0.0.1:2",
      ])
    #expect(byEnvironment.id == NodeID(2) && byEnvironment.data == "/tmp/b")
  }

  @Test("mode none keeps the address in the file, and this node off it")
  func noAddress() throws {
    #expect(try load(Self.whole, ["--vip-mode", "none"]).virtualAddress == .none)
  }

  @Test(
    "a value that cannot be used is named, with what was expected",
    arguments: [
      (["--node-id", "0"], "node.id: \"0\""), (["--node-id", "-1"], "node.id: \"-1\""),
      (["--node-id", "x"], "a positive integer"),
      (["--listen-client", "127.0.0.1"], "listen.client: \"127.0.0.1\""),
      (["--listen-client", ":7381"], "expected host:port"),
      (["--listen-peer", "127.0.0.1:0"], "listen.peer"),
      (["--listen-peer", "127.0.0.1:65536"], "listen.peer"),
      (["--vip-address", "10.0.0.1:7379"], "a single loopback address"),
      (["--vip-mode", "cloud"], "loopback, interface, command or none"),
      (["--profile", "warp"], "lan, lan-fast or wan"), (["--log-level", "loud"], "log.level"),
      (["--log-format", "xml"], "text or json"),
      (["--reads-lease", "maybe"], "reads.lease: \"maybe\" is invalid; expected on or off"),
    ])
  func unusable(_ flags: [String], _ says: String) {
    #expect(fault(Self.whole, flags).contains(says))
  }

  @Test("a missing key is named in all three spellings")
  func missing() {
    let said = fault("node:\n  data: /tmp/a\n")
    #expect(said.contains("node.id") && said.contains("--node-id"))
    #expect(said.contains("QUOIN_NODE_ID"))
  }

  @Test("a mistyped key or flag is refused, not passed over")
  func mistyped() {
    #expect(fault(Self.whole + "\nlistne:\n  client: x\n").contains("listne.client"))
    #expect(fault(Self.whole, ["--node-idd", "3"]).contains("--node-idd"))
    #expect(fault(Self.whole, ["stray"]).contains("stray"))
    #expect(fault(Self.whole, ["--node-id"]).contains("--node-id needs a value"))
    #expect(fault(Self.whole, ["--node-id="]).contains("--node-id needs a value"))
  }

  @Test("a comma in a flag that takes one value is part of the value")
  func comma() throws {
    let configuration = try load(Self.whole, ["--audit-file", "/var/log/a,b.log"])
    #expect(configuration.auditFile == "/var/log/a,b.log")
  }

  @Test("a flag given twice is refused by name, also when both say the same")
  func repeated() {
    for flags in [
      ["--profile", "wan", "--profile", "wan"], ["--profile=wan", "--profile", "lan"],
      ["--node-user", "quoin", "--node-user", "quoin"],
    ] {
      #expect(fault(Self.whole, flags).contains("is specified more than once"), "\(flags)")
    }
    #expect(
      fault(nil, ["--config", "a", "--config", "b"]).contains(
        "--config is specified more than once"))
  }

  @Test("a list where one value belongs is refused by name; the address may be one")
  func lists() throws {
    let listed = Self.whole.replacingOccurrences(of: "profile: wan", with: "profile: [wan]")
    #expect(fault(listed).contains("profile must be a single value, not a list"))
    let user = Self.whole.replacingOccurrences(of: "  id: 7", with: "  id: 7\n  user: [a, b]")
    #expect(fault(user).contains("node.user must be a single value"))
    let one = Self.whole.replacingOccurrences(
      of: "address: \"127.0.0.100:7379\"", with: "address: [\"127.0.0.100:7379\"]")
    #expect(try load(one).virtualAddress.text == "127.0.0.100:7379")
    let two = Self.whole.replacingOccurrences(
      of: "address: \"127.0.0.100:7379\"", with: "address: [\"127.0.0.1:1\", \"127.0.0.2:1\"]")
    #expect(fault(two).contains("a single loopback address"))
  }

  @Test(
    "names and history may be lists, as the address may", arguments: ["[24h, 1000]", "24h, 1000"])
  func severalValues(history: String) throws {
    let lists = "\nhttp:\n  names: [kv.example.com, kv]\nhistory:\n  keep: \(history)\n"
    let configuration = try load(Self.whole + lists)
    #expect(configuration.history == HistoryLimit(age: .seconds(86_400), revisions: 1000))
  }

  @Test("a name that leads to this machine alone is named as the cause")
  func loopbackNames() throws {
    let name = try #require(Endpoint("db1:7380"))
    let trap = try #require(Listening.loopbackHint(name, at: IPAddress("127.0.1.1")))
    #expect(trap.contains("db1 resolves to 127.0.1.1 on this machine"))
    #expect(Listening.loopbackHint(name, at: IPAddress("10.0.0.1")) == nil)
    for text in ["127.0.1.1:7380", "localhost:7380", "[::1]:7380"] {
      let endpoint = try #require(Endpoint(text))
      #expect(Listening.loopbackHint(endpoint, at: IPAddress("127.0.1.1")) == nil, "\(text)")
    }
  }

  @Test("a file that is missing, huge or no YAML of keys is refused by its name")
  func unreadable() {
    #expect(fault(nil, ["--config", "/nowhere/node.yaml"]).contains("/nowhere/node.yaml"))
    for text in ["just words", "- a\n- list\n", "node: [\n", "a: \"\0\"\n"] {
      #expect(fault(text).contains("/tmp/"), "\(text)")
    }
    #expect(fault(String(repeating: "# long\n", count: 200_000)).contains("longer than"))
  }
}
