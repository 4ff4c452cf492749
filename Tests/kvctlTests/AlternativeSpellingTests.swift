import ArgumentParser
import KeyValueClient
import RaftTypes
import Testing

@testable import kvctl

@Suite("Alternative spellings on the command line")
struct AlternativeSpellingTests {
  private func parse(_ line: String) throws -> any ParsableCommand {
    try Kvctl.parsed(line.split(separator: " ").map(String.init))
  }

  @Test("list is an alias of ls", arguments: ["", "member", "lease", "user", "role", "address"])
  func list(parent: String) throws {
    let expected = String(reflecting: type(of: try parse("\(parent) ls")))
    for line in ["\(parent) list", "-o json \(parent) list", "--timeout=1s \(parent) list"] {
      let command = try parse(line)
      #expect(String(reflecting: type(of: command)) == expected, "\(line)")
    }
  }

  @Test("list is still a valid key, prefix and user name")
  func listAsValue() throws {
    let get = try #require(try parse("--user list get list") as? GetCommand)
    #expect(get.connection.access.user == "list" && get.key.description == "list")
    let list = try #require(try parse("-o json list list") as? LsCommand)
    #expect(list.prefix?.description == "list")
    let delete = try #require(try parse("--prefix list del") as? DelCommand)
    #expect(delete.prefix?.description == "list")
    let names = try #require(try parse("-o json list del") as? LsCommand)
    #expect(names.prefix?.description == "del")
    let values = try #require(try parse("--values list") as? LsCommand)
    #expect(values.values)
  }

  @Test("a node ID is 3 or n3", arguments: ["3", "n3"])
  func nodeID(text: String) throws {
    func command<Command>(_ line: String, _: Command.Type) throws -> Command {
      try #require(try parse(line) as? Command, "\(line)")
    }
    let addresses = "--peer a:1 --client a:2"
    let add = try command(
      "member add \(text) --replace \(text) \(addresses)", MemberAddCommand.self)
    let replace = try command(
      "member replace \(text) \(text) \(addresses)", MemberReplaceCommand.self)
    let restore = "snapshot restore file --data dir --members 3=a:1/a:2 --node \(text)"
    let ids: [NodeIDArgument?] = [
      add.id, add.replace, replace.old, replace.new,
      try command("member address \(text) \(addresses)", MemberAddressCommand.self).id,
      try command("member promote \(text)", MemberCommand.Promote.self).id,
      try command("member demote \(text)", MemberCommand.Demote.self).id,
      try command("member remove \(text)", MemberCommand.Remove.self).id,
      try command("member token --node \(text)", MemberTokenCommand.self).node,
      try command("node drain \(text)", NodeCommand.Drain.self).id,
      try command("node undrain \(text)", NodeCommand.Undrain.self).id,
      try command("address move 10.0.0.50 --to \(text)", AddressCommand.Move.self).to,
      try command("cluster up --node \(text)", ClusterUpCommand.self).node,
      try command(restore, SnapshotRestoreCommand.self).node,
    ]
    // Messages print the bare number, whichever form was typed.
    for id in ids { #expect(id?.number == 3 && id?.description == "3") }
    #expect(try NodeIDListParser.parse("1,\(text)", option: "--nodes") == [1, 3])
  }

  @Test("nothing else is a node ID", arguments: ["", "n", "nn3", "N3", "n3x", "n-3", "node3"])
  func invalidNodeID(text: String) {
    #expect(NodeIDArgument(argument: text) == nil)
  }

  @Test("3 and n3 are duplicates in a list")
  func duplicates() {
    #expect(throws: CommandFailure.self) { try NodeIDListParser.parse("3,n3", option: "--nodes") }
  }

  @Test("leader move takes its target as an argument or with --to, but not both")
  func leaderMove() throws {
    for target in ["3", "n3", "--to 3", "--to n3"] {
      let move = try #require(try parse("leader move \(target)") as? LeaderCommand.Move)
      #expect(move.target == NodeID(3), "\(target)")
    }
    let automatic = try #require(try parse("leader move") as? LeaderCommand.Move)
    #expect(automatic.target == nil)
    #expect(throws: (any Error).self) { try parse("leader move 2 --to 3") }
  }

  @Test(
    "login takes a cluster's address without https://",
    arguments: [
      ("10.0.0.100", "https://10.0.0.100", nil),
      ("10.0.0.100:80 ann", "https://10.0.0.100:80", "ann"),
      ("ann fd00::1", "https://[fd00::1]", "ann"), ("kv.example ann", "https://kv.example", "ann"),
      ("kv.example:7379", "https://kv.example:7379", nil),
      ("kv.example --fingerprint 00", "https://kv.example", nil),
      ("ann http://kv.example", "http://kv.example", "ann"), ("ann.smith", nil, "ann.smith"),
      ("ann:1234", nil, "ann:1234"),
    ] as [(String, String?, String?)])
  func login(arguments: String, url: String?, user: String?) throws {
    let login = try #require(try parse("login \(arguments)") as? LoginCommand)
    #expect(login.url == url && login.user == user)
  }

  @Test("an endpoint without a port has port 7379")
  func defaultPort() throws {
    let endpoints = try ClusterResolver.parse("10.0.0.1,https://kv.example/,[fd00::1]")
    #expect(endpoints.map(\.port) == [7379, 7379, 7379])
  }
}
