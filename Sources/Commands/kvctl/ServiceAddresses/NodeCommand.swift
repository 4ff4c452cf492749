internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import ClusterHealth
internal import JSONText
internal import KeyValueClient

struct NodeCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "node", abstract: "Drain a node for maintenance, or restart it in turn.",
    subcommands: [Drain.self, Undrain.self, NodeTurnCommand.self])

  struct Drain: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Move leadership and service addresses off a node.",
      discussion: """
        The node keeps its vote and its data. Waits until its addresses have moved and another \
        node is the leader, and exits with 1 if that takes longer than --timeout. The only voter \
        keeps leading. A warning says if stopping the node would cause an outage. The node stays \
        drained across restarts, until kvctl node undrain.

        Examples:
          kvctl node drain 2
        """)

    @Argument(help: "Node ID.") var id: NodeIDArgument
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      let client = try connection.client(dialer: Dialer())
      let members = try await client.members().members
      guard members.contains(where: { $0.id.number == id.number }) else {
        throw CommandFailure("node \(id) is not a member: see kvctl member ls", status: .negative)
      }
      let voters = members.filter { $0.memberStatus == .voter || $0.memberStatus == .leaving }
      let isOnlyVoter = voters.map(\.id.number) == [id.number]
      try await client.drainMember(NodeID(id.number), ifUnknown: .sendAgain)
      var held: [ServiceAddressList.Address] = []
      let isDone = try await ServiceAddressPoller(client, connection.timeout).until { list in
        held = list.addresses.filter { $0.holder?.number == id.number }
        guard held.allSatisfy({ $0.pin != nil }), let leader = try await client.members().leader
        else { return false }
        return leader.number != id.number || isOnlyVoter
      }
      guard held.allSatisfy({ $0.pin != nil }) else {
        throw CommandFailure(
          "node \(id) is drained, but still holds an address that no other node can take: see "
            + "kvctl address ls")
      }
      guard isDone else {
        throw CommandFailure(
          "node \(id) is drained, but no other node has become the leader: see kvctl status for "
            + "a voter that can lead")
      }
      if let pinned = held.first?.address {
        throw CommandFailure(
          "node \(id) is drained, but keeps \(pinned), which is pinned: run kvctl address unpin "
            + "\(pinned) to move it")
      }
      if isOnlyVoter {
        Terminal.printError("warning: node \(id) is the only voter, so it remains the leader")
      } else if let obstacle = await obstacleToStopping(client) {
        Terminal.printError("warning: do not stop node \(id) yet: \(obstacle)")
      }
      try output.print { $0.member("node", id.number) }
    }

    private func obstacleToStopping(_ client: KeyValueClient) async -> String? {
      do {
        let status = try await client.status()
        return status.nodes.first { $0.id.number == id.number }
          .flatMap(StopCheck(status).obstacle)
      } catch {
        return "the cluster's status is unknown: \(error.message)"
      }
    }
  }

  struct Undrain: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Let a drained node become leader and hold service addresses again.",
      discussion: """
        Examples:
          kvctl node undrain 2
        """)

    @Argument(help: "Node ID.") var id: NodeIDArgument
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      try await connection.client(dialer: Dialer()).undrainMember(
        NodeID(id.number), ifUnknown: .sendAgain)
      try output.print { $0.member("node", id.number) }
    }
  }
}

struct EndpointsCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "endpoints", abstract: "List the live addresses of a service.",
    discussion: """
      Prints one address per line, for scripts, DNS or a load balancer. With --watch, prints all \
      addresses on one line, and a new line whenever they change.

      Examples:
        kvctl endpoints web
        kvctl endpoints web --watch
      """)

  @Argument(help: "Service or balancer name.") var name: String
  @Flag(help: "Keep running and print the addresses after each change.") var watch = false
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let client = try connection.client(dialer: Dialer())
    guard watch else {
      let found = try await addresses(client)
      return try output.print(found) { $0.member("addresses", found) }
    }
    var lastPrinted: [String]?
    while true {
      // Ignore a failed request, which can happen during an election. The last printed address list
      // is then still the newest information available.
      if let found = try? await addresses(client), found != lastPrinted {
        lastPrinted = found
        try output.print([found.joined(separator: " ")]) { $0.member("addresses", found) }
      }
      try await Task.sleep(for: .milliseconds(250))
    }
  }

  private func addresses(_ client: KeyValueClient) async throws -> [String] {
    let list = try await client.settledServiceAddresses()
    let service = list.addresses.filter { $0.name == name }
    let balanced = list.addresses.filter { $0.balancers.map(\.name).contains(name) }
    return (service.isEmpty ? balanced : service).filter(list.isServing).map(\.address)
  }
}
