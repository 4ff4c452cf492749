internal import ArgumentParser
internal import ClusterAdmin
internal import Determinism
internal import Epochs
internal import JSONText
internal import KeyValueClient
internal import RaftTypes

struct SiteCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "site",
    abstract: "Switch over or fail over to a second site.",
    discussion: """
      A second site consists of learners (kvctl setup --join TOKEN --learner). See \
      docs/guides/SECOND-SITE.md.
      """,
    subcommands: [Switch.self, Promote.self])

  fileprivate static func nodes(_ text: String) throws -> [NodeID] {
    try (NodeIDListParser.parse(text, option: "kvctl site") ?? []).map { NodeID($0) }
  }

  struct Switch: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Make these members the voters, and all others learners.",
      discussion: """
        Both sites must be running. No write is lost, and the cluster keeps serving. If the \
        command is interrupted, repeat it.

        Examples:
          kvctl site switch 4,5,6
        """)

    @Argument(help: ArgumentHelp("IDs of the new voters.", valueName: "id,…")) var voters: String
    @Flag(help: "Accept fewer than three voters, which tolerate no failure.") var force = false
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      let nodes = try SiteCommand.nodes(voters)
      guard nodes.count >= 3 || force else {
        throw CommandFailure(
          "a cluster with fewer than three voters tolerates no failure; specify all of the "
            + "site's nodes, as in 4,5,6, or pass --force",
          status: .usage)
      }
      InterruptSignal.watch()
      try await MembershipPlan.voters(nodes)
        .run(connection.configuration(dialer: Dialer()), monitor: TerminalProgressMonitor()) {
          try output.note([$0])
        }
      let text = "the voters are " + nodes.map { "\($0)" }.joined(separator: ", ")
      try output.print([text]) { $0.member("voters", nodes: nodes) }
    }
  }

  struct Promote: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Fail over to the surviving nodes after the primary site is lost.",
      discussion: """
        Run this as root on one surviving node, while all surviving nodes are running. The lost \
        site must be stopped and stay stopped. Quoin does not fence it, so restarting it would \
        cause a split brain. The command fails if one of its nodes responds in any way. Without \
        systemd, stop the local node first.

        The command compares the survivors' Raft logs and shows the time of the last write that \
        is kept. It then makes this node the only voter, and prints the command with which the \
        other survivors rejoin.

        Examples:
          kvctl site promote 4,5,6
        """)

    @Argument(help: ArgumentHelp("IDs of all survivors.", valueName: "id,…")) var survivors: String
    @OptionGroup var dataDirectory: DataDirectoryOptions
    @Flag(help: "Do not ask for confirmation.") var yes = false
    @Option(
      help: ArgumentHelp(
        "User to authenticate as, if the cluster has authentication but no TLS.",
        discussion: "Default: $QUOIN_USER, then the token saved by kvctl login.",
        valueName: "name[:password]"))
    var user: String?
    @OptionGroup var output: OutputOptions

    func run() async throws {
      let dialer = Dialer()
      let named = try SiteCommand.nodes(survivors)
      let local = try LocalNode.all(in: dataDirectory.memberDirectory)
      guard let node = local.first(where: { named.contains(NodeID($0.id)) }) ?? local.first else {
        throw CommandFailure(
          "no node data in \(dataDirectory.memberDirectory); run this on a surviving machine, "
            + "or specify the parent of the data directory with --data", status: .usage)
      }
      // With TLS, this process authenticates as root using the node's CA.
      try dialer.encrypt(asStartingNodeIn: node.data)
      if user != nil || !dialer.isEncrypted {
        dialer.credentials.current = try CredentialResolver.credentials(
          user ?? Environment.current["QUOIN_USER"], node.client.map { [$0] } ?? [])
      }
      let promotion = try await SitePromotion(node, survivors: named, dialer: dialer)
      try output.note(promotion.summary)
      if !yes {
        try Terminal.confirm(epoch: promotion.plan.nextCluster.epoch, "Is the lost site stopped?")
        try await promotion.revalidate()
      }
      try await output.note(promotion.run())
      try output.print { $0.member("epoch", promotion.plan.nextCluster.epoch) }
    }
  }
}
