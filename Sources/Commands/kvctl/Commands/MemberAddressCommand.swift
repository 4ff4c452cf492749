internal import ArgumentParser
internal import ClusterAdmin
internal import KeyValueClient
internal import RaftTypes

struct MemberAddressCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "address", abstract: "Update a member's peer and client addresses.",
    discussion: """
      The member keeps its data and its vote. Before or after this command, set listen.peer and \
      listen.client in the member's node.yaml and start the member. Move one member at a time. If \
      so many addresses changed that there is no leader, use kvctl recover address.

      Examples:
        kvctl member address 3 --peer 10.1.0.3:7380 --client 10.1.0.3:7379
      """)

  @Argument(help: "Node ID.") var id: NodeIDArgument
  @OptionGroup var addresses: MemberAddressOptions
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  /// The maximum time to wait for the member to become reachable at its new address.
  private static let timeout: Duration = .seconds(5)

  func run() async throws {
    let dialer = Dialer()
    let client = try connection.client(dialer: dialer)
    try await checkNodeIdentity(client, dialer: dialer)
    try await client.moveMember(
      NodeID(id.number), peerAddress: addresses.peer, clientAddress: addresses.client)
    let isReached = await isReached(client)
    if output.format == .json {
      let (membership, document) = try await client.membersDocument()
      return try MemberReport(membership: membership, document: document).print(as: .json)
    }
    try Printer.print(
      isReached
        ? "node \(id) now has the address \(addresses.peer), and is reachable"
        : "node \(id) now has the address \(addresses.peer), but is not reachable yet; set "
          + "listen.peer and listen.client to the new addresses and start the node")
  }

  /// Throws if a different node responds at the new address, which suggests a typo. Succeeds if
  /// nothing responds, because the member may not have moved yet.
  private func checkNodeIdentity(_ client: KeyValueClient, dialer: Dialer) async throws {
    guard let endpoint = Endpoint(addresses.client), Endpoint(addresses.peer) != nil else {
      throw CommandFailure("--peer and --client must be host:port", status: .usage)
    }
    let targetClient = KeyValueClient(
      ClientConfiguration(
        toward: [endpoint], deadline: .seconds(1), replyTimeout: .seconds(1), dialer: dialer))
    defer { targetClient.close() }
    guard let found = try? await targetClient.node() else { return }
    if let rejection = MemberAdmission.rejection(
      found, wanted: NodeID(id.number), in: try await client.status().cluster)
    {
      throw CommandFailure(rejection)
    }
  }

  private func isReached(_ client: KeyValueClient) async -> Bool {
    let end = ContinuousClock.now + Self.timeout
    while ContinuousClock.now < end {
      if let node = try? await client.status().nodes.first(where: { $0.id == NodeID(id.number) }),
        node.reachable
      {
        return true
      }
      try? await Task.sleep(for: .milliseconds(200))
    }
    return false
  }
}
