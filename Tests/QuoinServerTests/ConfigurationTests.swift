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
  private static let fullConfig = """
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

  private func errorMessage(
    _ text: String?, _ flags: [String] = [], _ environment: [String: String] = [:]
  ) -> String {
    let error = #expect(throws: ConfigurationError.self) {
      try load(text, flags, environment)
    }
    return error.map { "\($0)" } ?? "nothing"
  }

  @Test("all settings are read from a file")
  func file() throws {
    let configuration = try load(Self.fullConfig)
    #expect(configuration.id == NodeID(7))
    #expect(configuration.data == "/tmp/quoin/7")
    #expect(configuration.client == ListenAddress("127.0.0.1:7387"))
    #expect(configuration.peer.description == "[::1]:7397")
    #expect(configuration.virtualAddress.text == "127.0.0.100:7379")
    #expect(configuration.consensus == .wan)
    #expect(configuration.logLevel == .debug)
  }

  @Test("a flag wins over the environment, the environment over the file")
  func precedence() throws {
    let environment = ["QUOIN_NODE_ID": "8", "QUOIN_PROFILE": "lan-fast"]
    let configuration = try load(Self.fullConfig, ["--node-id", "9"], environment)
    #expect(configuration.id == NodeID(9))
    #expect(configuration.consensus == .lanFast)
    #expect(configuration.logLevel == .debug)
  }

  @Test(
    "lease reads are off unless asked for",
    arguments: [("", false), ("off", false), ("on", true), ("'on'", true)])
  func leaseReads(_ word: String, _ expected: Bool) throws {
    let text = word.isEmpty ? Self.fullConfig : Self.fullConfig + "\nreads:\n  lease: \(word)"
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

  @Test("mode none disables the VIP although the file has an address")
  func noAddress() throws {
    #expect(try load(Self.fullConfig, ["--vip-mode", "none"]).virtualAddress == .none)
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
  func unusable(_ flags: [String], _ expected: String) {
    #expect(errorMessage(Self.fullConfig, flags).contains(expected))
  }

  @Test("a missing key is named in all three spellings")
  func missing() {
    let message = errorMessage("node:\n  data: /tmp/a\n")
    #expect(message.contains("node.id") && message.contains("--node-id"))
    #expect(message.contains("QUOIN_NODE_ID"))
  }

  @Test("a mistyped key or flag is rejected")
  func mistyped() {
    #expect(errorMessage(Self.fullConfig + "\nlistne:\n  client: x\n").contains("listne.client"))
    #expect(errorMessage(Self.fullConfig, ["--node-idd", "3"]).contains("--node-idd"))
    #expect(errorMessage(Self.fullConfig, ["stray"]).contains("stray"))
    #expect(errorMessage(Self.fullConfig, ["--node-id"]).contains("--node-id needs a value"))
    #expect(errorMessage(Self.fullConfig, ["--node-id="]).contains("--node-id needs a value"))
  }

  @Test("a comma in a flag that takes one value is part of the value")
  func comma() throws {
    let configuration = try load(Self.fullConfig, ["--audit-file", "/var/log/a,b.log"])
    #expect(configuration.auditFile == "/var/log/a,b.log")
  }

  @Test("a repeated flag is rejected, even with the same value")
  func repeated() {
    for flags in [
      ["--profile", "wan", "--profile", "wan"], ["--profile=wan", "--profile", "lan"],
      ["--node-user", "quoin", "--node-user", "quoin"],
    ] {
      #expect(
        errorMessage(Self.fullConfig, flags).contains("is specified more than once"), "\(flags)")
    }
    #expect(
      errorMessage(nil, ["--config", "a", "--config", "b"]).contains(
        "--config is specified more than once"))
  }

  @Test("a list is rejected for a single-valued key, but accepted for vip.address")
  func lists() throws {
    let listed = Self.fullConfig.replacingOccurrences(of: "profile: wan", with: "profile: [wan]")
    #expect(errorMessage(listed).contains("profile must be a single value, not a list"))
    let user = Self.fullConfig.replacingOccurrences(of: "  id: 7", with: "  id: 7\n  user: [a, b]")
    #expect(errorMessage(user).contains("node.user must be a single value"))
    let one = Self.fullConfig.replacingOccurrences(
      of: "address: \"127.0.0.100:7379\"", with: "address: [\"127.0.0.100:7379\"]")
    #expect(try load(one).virtualAddress.text == "127.0.0.100:7379")
    let two = Self.fullConfig.replacingOccurrences(
      of: "address: \"127.0.0.100:7379\"", with: "address: [\"127.0.0.1:1\", \"127.0.0.2:1\"]")
    #expect(errorMessage(two).contains("a single loopback address"))
  }

  @Test(
    "http.names and history.keep accept lists", arguments: ["[24h, 1000]", "24h, 1000"])
  func severalValues(history: String) throws {
    let lists = "\nhttp:\n  names: [kv.example.com, kv]\nhistory:\n  keep: \(history)\n"
    let configuration = try load(Self.fullConfig + lists)
    #expect(configuration.history == HistoryRetentionLimit(age: .seconds(86_400), revisions: 1000))
  }

  @Test("a host name that resolves to loopback is reported as the cause")
  func loopbackNames() throws {
    let name = try #require(ListenAddress("db1:7380"))
    let hint = try #require(NodeListeners.loopbackHint(name, at: IPAddress("127.0.1.1")))
    #expect(hint.contains("db1 resolves to 127.0.1.1 on this machine"))
    #expect(NodeListeners.loopbackHint(name, at: IPAddress("10.0.0.1")) == nil)
    for text in ["127.0.1.1:7380", "localhost:7380", "[::1]:7380"] {
      let endpoint = try #require(ListenAddress(text))
      #expect(NodeListeners.loopbackHint(endpoint, at: IPAddress("127.0.1.1")) == nil, "\(text)")
    }
  }

  @Test("a missing, oversized or malformed file is rejected, and the error names it")
  func unreadable() {
    #expect(errorMessage(nil, ["--config", "/nowhere/node.yaml"]).contains("/nowhere/node.yaml"))
    for text in ["just words", "- a\n- list\n", "node: [\n", "a: \"\0\"\n"] {
      #expect(errorMessage(text).contains("/tmp/"), "\(text)")
    }
    #expect(errorMessage(String(repeating: "# long\n", count: 200_000)).contains("longer than"))
  }
}
