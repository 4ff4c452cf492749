internal import ArgumentParser
internal import Certificates
internal import ClusterAdmin
internal import FoundationEssentials
internal import KeyValueClient
internal import NodeConfig
internal import RaftTypes

struct ClusterSecure: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "secure", abstract: "Enable TLS on a running cluster.",
    discussion: """
      No node restarts and no request fails. If all nodes are on this machine, one run is enough. \
      Otherwise the first run prints a command for each other machine. After those, run with \
      --finish on every machine to disable plaintext.

      Until then, nodes accept both TLS and plaintext, so clients can migrate one at a time. They \
      need https:// endpoints and the CA certificate.

      Examples:
        kvctl cluster secure --data /var/lib/quoin
        kvctl cluster secure --data /var/lib/quoin --finish
      """)

  @Argument(help: "Token printed by the first machine.") var token: String?
  @OptionGroup var place: ClusterDirectory
  @Flag(help: "Stop accepting plaintext connections.") var finish = false
  @Flag(help: "Require TLS between peers, but keep accepting plaintext clients.")
  var keepPlainClients = false
  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    let nodes = try LocalNode.all(in: place.data)
    guard !nodes.isEmpty else {
      throw CommandFailure(
        "\(place.data) holds no node: name the directory of this machine's nodes with --data",
        status: .usage)
    }
    let others = try await strangers(nodes)
    let last = EncryptionModes(clients: keepPlainClients ? .both : .on, members: .on)
    let rollout = TLSRollout(nodes, monitor: TerminalMonitor())
    if !finish {
      try await rollout.begin(token: token)
      guard others.isEmpty else { return try invite(others, from: nodes[0]) }
      try await rollout.waitForPeerConnections()
    }
    try await rollout.finish(with: last)
    try say([
      "connections are encrypted",
      "programs need https:// and \(nodes[0].folder.authorityFile); kvctl on this machine finds it",
    ])
  }

  /// Members that are on other machines.
  private func strangers(_ nodes: [LocalNode]) async throws -> [MembershipAnswer.Member] {
    let client: KeyValueClient
    if let own = nodes.lazy.compactMap(\.client).first, connection.endpoints == nil {
      let places = try connection.access.resolve("\(own)")
      Dialing.encrypt(asNodeIn: nodes[0].data)
      client = KeyValueClient(
        ClientConfiguration(toward: places, deadline: connection.timeout.duration))
    } else {
      client = try connection.client()
    }
    let members = try await client.members().members
    return members.filter { member in !nodes.contains { NodeID($0.id) == member.id } }
  }

  private func invite(_ others: [MembershipAnswer.Member], from node: LocalNode) throws {
    guard token == nil else {
      return try say(["this machine is ready; once all are: kvctl cluster secure --finish on each"])
    }
    guard let place = node.client else {
      throw CommandFailure("node \(node.id) has no \(NodeFile.name) beside its data")
    }
    let tokens = try others.map {
      try node.folder.makeToken(for: $0.id.number, at: "\(place)", Date())
    }
    try say(
      ["this machine is ready. Within an hour, on the other machines, one of these each:", ""]
        + tokens.map { "  kvctl cluster secure \($0.text)" }
        + ["", "after the last one, on every machine: kvctl cluster secure --finish"])
  }

  private func say(_ lines: [String]) throws {
    try Printer.print(lines)
  }
}
