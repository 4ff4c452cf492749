internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import KeyValueClient
internal import RaftTypes

struct MemberCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "member", abstract: "List, add and remove cluster members.",
    discussion: """
      Membership changes run one at a time. A new member joins as a learner and is promoted once \
      it has caught up. If it is unreachable or cannot keep up, it is removed again. A member that \
      lost its disk is resynchronized automatically.
      """,
    subcommands: [
      List.self, MemberAddCommand.self, MemberReplaceCommand.self, MemberAddressCommand.self,
      Promote.self, Demote.self,
      Remove.self, MemberTrimCommand.self, MemberTokenCommand.self, MemberJoinCommand.self,
    ],
    defaultSubcommand: List.self)

  struct List: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "ls", abstract: "List members.",
      discussion: """
        LAG is the number of log entries that a member has not yet replicated. -o json prints the \
        response of GET /v1/cluster/members.

        Examples:
          kvctl member ls
        """,
      aliases: ["list"])

    @OptionGroup var width: WidthOption
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      let (membership, document) = try await connection.client(dialer: Dialer()).membersDocument()
      try MemberReport(membership: membership, document: document, isWide: width.isWide).print(
        as: output.format)
    }
  }

  struct Promote: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Promote a learner to voter once it has caught up.",
      discussion: """
        Examples:
          kvctl member promote 5
        """)

    @Argument(help: "Node ID.") var id: NodeIDArgument
    @OptionGroup var waiting: MembershipWaitOptions
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      let client = try connection.client(dialer: Dialer())
      try await client.promoteMember(NodeID(id.number))
      try await waiting.waitForMember(NodeID(id.number), as: .voter, client, output.format)
    }
  }

  struct Demote: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Demote a voter to learner (non-voting replica).",
      discussion: """
        Examples:
          kvctl member demote 5
        """)

    @Argument(help: "Node ID.") var id: NodeIDArgument
    @OptionGroup var waiting: MembershipWaitOptions
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      let client = try connection.client(dialer: Dialer())
      try await client.demoteMember(NodeID(id.number))
      try await waiting.waitForMember(NodeID(id.number), as: .learner, client, output.format)
    }
  }

  struct Remove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Remove a member from the cluster.",
      discussion: """
        Leadership and service addresses move first. Afterwards, stop the removed node and delete \
        its data directory.

        Examples:
          kvctl member remove 3
        """,
      aliases: ["rm"])

    @Argument(help: "Node ID.") var id: NodeIDArgument
    @Flag(help: "Do not move service addresses first.") var noDrain = false
    @OptionGroup var waiting: MembershipWaitOptions
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      var configuration = try connection.configuration(dialer: Dialer())
      let (client, node) = (KeyValueClient(configuration), NodeID(id.number))
      let mustUndrain = noDrain ? false : try await client.vacate(node, within: connection.timeout)
      let response: MembershipResponse
      do { response = try await client.removeMember(node) } catch {
        if mustUndrain { await undrain(client) }
        throw error
      }
      // Put the remaining members first in the list of endpoints to poll. The removed node may be
      // the only configured endpoint, and it may never learn that its removal was committed.
      let isSecure = configuration.endpoints.contains(where: \.isSecure)
      let others = response.members.filter { $0.id.number != id.number }.compactMap { member in
        var endpoint = Endpoint(member.clientAddress)
        endpoint?.isSecure = isSecure
        return endpoint
      }
      configuration.endpoints = others + configuration.endpoints
      try await waiting.waitForMember(
        NodeID(id.number), as: .nonMember, KeyValueClient(configuration), output.format)
      if mustUndrain { await undrain(KeyValueClient(configuration)) }
      Terminal.printError(
        "stop node \(id) and wipe its data directory (delete its contents). The node may not "
          + "know that it was removed. If another node were started from an old copy of its "
          + "data, the two could elect a second leader"
      )
      let remaining = KeyValueClient(configuration)
      do {
        try await remaining.awaitHosts(within: connection.timeout) { $0.hosts.contains(node) }
      } catch let failure as CommandFailure {
        Terminal.printError("warning: \(failure.message)")
      } catch {
        // The member is removed, and `address ls` shows any host that has yet to confirm.
      }
    }

    private func undrain(_ client: KeyValueClient) async {
      do { try await client.undrainMember(NodeID(id.number), ifUnknown: .sendAgain) } catch {
        Terminal.printError("node \(id) may still be drained: run kvctl node undrain \(id)")
      }
    }
  }
}
