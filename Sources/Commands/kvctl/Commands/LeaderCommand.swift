internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import KeyValueClient
internal import RaftTypes

struct LeaderCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "leader", abstract: "Show the leader or transfer leadership.",
    subcommands: [Show.self, Move.self],
    defaultSubcommand: Show.self)

  struct Show: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Show the leader's ID, client address and term.",
      discussion: """
        Examples:
          kvctl leader show
        """)

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      let dialer = Dialer()
      let view = try await MergedClusterStatus.gather(
        connection.resolved(dialer: dialer),
        timeout: min(connection.timeout.duration, .milliseconds(1500)), dialer: dialer)
      let status = view.status
      guard let leader = status.leader else {
        throw CommandFailure(
          "the cluster has no known leader; check kvctl status", status: .unavailable)
      }
      let client = status.nodes.first { $0.id == leader }?.clientAddress ?? ""
      var printer = Printer()
      switch output.format {
      case .simple, .table:
        try printer.line("\(leader) \(client) term \(status.term.number)")
      case .json:
        try printer.line(
          #"{"leader":\#(leader.number),"client":"\#(client)","term":\#(status.term.number)}"#)
      }
      try printer.flush()
    }
  }

  struct Move: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Transfer leadership to another node.",
      discussion: """
        Without a node ID, the leader chooses the most suitable follower. Succeeds once that node \
        has won its election. After a failure, any node may be the leader.

        Examples:
          kvctl leader move
          kvctl leader move 3
        """)

    @Argument(help: "ID of the new leader.")
    var id: NodeIDArgument?
    @Option(help: ArgumentHelp("Same as the <id> argument.", valueName: "id"))
    var to: NodeIDArgument?
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    /// The node to transfer leadership to, or nil to let the current leader choose.
    var target: NodeID? { (id ?? to).map { NodeID($0.number) } }

    func validate() throws {
      guard id == nil || to == nil else {
        throw ValidationError("Specify a node ID or --to, not both.")
      }
    }

    func run() async throws {
      let dialer = Dialer()
      // Connect to the nodes' own addresses: a leadership transfer moves the VIP, which would drop
      // the connection before the response arrives.
      let timeout = min(connection.timeout.duration, .milliseconds(1500))
      let view = try await MergedClusterStatus.gather(
        connection.resolved(dialer: dialer), timeout: timeout, dialer: dialer)
      var configuration = try connection.configuration(dialer: dialer)
      configuration.endpoints = await view.endpoints(within: timeout, dialer: dialer)
      configuration.replyTimeout = configuration.deadline
      let successor = try await KeyValueClient(configuration).transferLeadership(to: target)
      try Printer.print(
        output.format == .json ? #"{"leader":\#(successor.number)}"# : "leader is now \(successor)")
    }
  }
}
