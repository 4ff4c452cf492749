internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import JSONText
internal import RaftTypes

struct RecoverDismissCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "dismiss", abstract: "Keep this cluster, and ignore another recovery epoch.",
    discussion: """
      Nodes stop accepting writes when a later recovery epoch responds at the address of one of \
      their voters, and alert on any other sign of one. If that recovery was a mistake or a \
      drill, this command dismisses it permanently on every reachable member, and names the \
      others. It needs root's permission, but no quorum.

      Stop the nodes of the dismissed epoch first. Otherwise both clusters accept writes.

      Examples:
        kvctl recover dismiss 2
        kvctl recover dismiss 2 --id 1830144 --data /var/lib/quoin/n1
      """)

  @Argument(help: "The number of the recovery epoch, as kvctl status shows it.")
  var epoch: UInt64
  @Option(help: "The epoch's ID. Default: that of the only such epoch that the nodes have seen.")
  var id: UInt64?
  @Option(
    help: ArgumentHelp(
      "Data directory of a stopped node to change instead of running nodes. May be repeated.",
      valueName: "dir"))
  var data: [String] = []
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let dialer = Dialer()
    let dismissal = RecoveryEpochDismissal(epoch: epoch, id: id)
    let outcome: RecoveryEpochDismissal.PerMemberOutcomes
    if data.isEmpty {
      let endpoints = try connection.resolved(dialer: dialer)
      let local = LocalNodeLocator().nodes(at: endpoints).first
      outcome = try await dismissal.run(
        at: endpoints, timeout: connection.timeout.duration,
        dialer: local.flatMap(connection.access.rootDialer) ?? dialer)
    } else {
      outcome = try dismissal.run(in: data)
    }
    if !outcome.dismissed.isEmpty {
      let nodes = outcome.dismissed.map { "\($0)" }.joined(separator: ", ")
      try output.note(["dismissed recovery \(outcome.epoch.epochText) on \(nodes)"])
    }
    try output.print { $0.member("dismissed", nodes: outcome.dismissed) }
    for message in outcome.skipped { Terminal.printError(message) }
    guard outcome.failed.isEmpty else {
      throw CommandFailure(
        "not dismissed on " + outcome.failed.joined(separator: "; "),
        cause: outcome.requiresTLS ? .tlsRequired : nil)
    }
  }
}
