internal import ArgumentParser
internal import Certificates
internal import FoundationEssentials
internal import KeyValueClient
internal import RaftTypes

struct ClusterSecure: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "secure", abstract: "Encrypts the connections of a cluster that runs.",
    discussion: """
      Nothing is restarted and no request fails. Where all nodes are on this machine, one call \
      does it. With several machines, the first call prints a line for each other one; after \
      those, --finish on each machine ends what is still plain. Until then both kinds are \
      served, so programs can change over one by one: they need https:// and the authority's \
      certificate.
      """)

  @Argument(help: "What another machine's call printed.") var token: String?
  @OptionGroup var place: ClusterDirectory
  @Flag(help: "Serve encrypted connections alone from now on.") var finish = false
  @Flag(help: "Clients may go on without encryption; members may not.") var keepPlainClients = false
  @OptionGroup var connection: ConnectionOptions

  /// How long nodes may take to follow: they look every two seconds.
  private static let patience: Duration = .seconds(30)

  func run() async throws {
    let nodes = try LocalNode.all(in: place.data)
    guard !nodes.isEmpty else {
      throw CommandFailure(
        "\(place.data) holds no node: name the directory of this machine's nodes with --data",
        status: .usage)
    }
    let others = try await strangers(nodes)
    let last = EncryptionModes(clients: keepPlainClients ? .both : .on, members: .on)
    if finish { return try await end(nodes, last) }
    try await equip(nodes)
    for node in nodes where try node.folder.wanted() == .off { try node.folder.want(.both) }
    try await follow(nodes) { $0.modes.clients != .off && $0.modes.members != .off }
    if others.isEmpty {
      // The last plain connection goes when its successor is open.
      try await follow(nodes) { $0.plain == 0 }
      return try await end(nodes, last)
    }
    try invite(others, from: nodes[0])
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

  /// Gives every node the authority and a certificate.
  private func equip(_ nodes: [LocalNode]) async throws {
    let missing = nodes.filter { !$0.folder.isMade }
    guard !missing.isEmpty else { return }
    let authority: Authority
    if let known = try nodes.first(where: { $0.folder.isMade })?.folder.authority() {
      authority = known
    } else if let token {
      guard let token = JoinToken(token) else {
        throw CommandFailure("this is no token: paste the whole line", status: .usage)
      }
      authority = try await Enrollment.redeem(token).authority
    } else {
      authority = try .made()
    }
    for node in missing {
      // The node names its own addresses when it looks.
      try node.folder.write(
        authority, for: .node(node.id, since: 0), hosts: node.client.map { [$0.host] } ?? [],
        at: Date())
    }
  }

  private func end(_ nodes: [LocalNode], _ modes: EncryptionModes) async throws {
    for node in nodes { try node.folder.want(modes) }
    try await follow(nodes) { $0.modes == modes }
    try say([
      "connections are encrypted",
      "programs need https:// and \(nodes[0].folder.authorityFile); kvctl on this machine finds it",
    ])
  }

  /// Waits until the nodes that run do what they are told.
  private func follow(
    _ nodes: [LocalNode], _ isReached: ((modes: EncryptionModes, plain: Int)) -> Bool
  ) async throws {
    let end = ContinuousClock.now + Self.patience
    for node in nodes where try NodeProcess.running(on: node.data) != nil {
      while try !isReached(node.folder.applied()) {
        guard ContinuousClock.now < end, !Interruption.isRequested else {
          throw CommandFailure(
            "node \(node.id) does not follow: its log says why, or its configuration has "
              + "tls.clients or tls.members; the command may be repeated")
        }
        try? await Task.sleep(for: .milliseconds(100))
      }
    }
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
    var printer = Printer()
    for line in lines { try printer.line(line) }
    try printer.flush()
  }
}
