internal import ArgumentParser
internal import KeyValueClient

struct NodeCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "node", abstract: "Takes a node out of service, and back.",
    subcommands: [Drain.self, Undrain.self])

  struct Drain: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Leadership and addresses leave a node; it keeps its vote and its data.",
      discussion: """
        Before maintenance. Returns once the node holds nothing that another could hold. What is \
        drained stays so until undrain, whatever is restarted.
        """)

    @Argument(help: "The node.") var id: UInt64
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
      let client = try connection.client()
      let members = try await client.members().members
      guard members.contains(where: { $0.id.number == id }) else {
        throw CommandFailure("node \(id) is no member: see kvctl member ls", status: .negative)
      }
      try await client.drainMember(NodeID(id), ifUnknown: .sendAgain)
      let isEmpty = try await ServiceWait(client, connection.timeout).until { list in
        !list.addresses.contains { $0.holder?.number == id }
      }
      guard isEmpty else {
        throw CommandFailure(
          "node \(id) is drained and still holds what nobody else can: see kvctl address ls")
      }
    }
  }

  struct Undrain: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "The node may lead and hold addresses again.")

    @Argument(help: "The node.") var id: UInt64
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
      try await connection.client().undrainMember(NodeID(id), ifUnknown: .sendAgain)
    }
  }
}

struct EndpointsCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "endpoints", abstract: "Lists the addresses of a service that answer now.",
    discussion: """
      One address a line, for scripts, DNS or a load balancer. With --watch all of them stand in \
      one line, and a new line comes whenever that has changed.
      """)

  @Argument(help: "The service's name.") var name: String
  @Flag(help: "Go on, and say what changes.") var watch = false
  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    let client = try connection.client()
    var printer = Printer()
    guard watch else {
      for address in try await addresses(client) { try printer.line(address) }
      return try printer.flush()
    }
    var told: [String]?
    while true {
      // While no leader is known, what was said last is the best that is known.
      if let found = try? await addresses(client), found != told {
        told = found
        try printer.line(found.joined(separator: " "))
        try printer.flush()
      }
      try await Task.sleep(for: .milliseconds(250))
    }
  }

  private func addresses(_ client: KeyValueClient) async throws -> [String] {
    try await client.serviceAddresses().addresses
      .filter { $0.name == name && $0.holder != nil }.map(\.address)
  }
}
