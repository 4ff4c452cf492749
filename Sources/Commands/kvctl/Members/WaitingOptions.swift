internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import KeyValueClient
internal import RaftTypes

/// Whether a command that changes the membership waits for what follows from it.
struct WaitingOptions: ParsableArguments {
  @Flag(help: "Return once the change has started. Follow it with kvctl member ls.")
  var noWait = false
  @Option(help: ArgumentHelp("How long to wait for the change to complete.", valueName: "time"))
  var patience: TimeText = TimeText(.seconds(600))

  /// Shows how `node` comes to the standing that was asked for, and says when it has.
  func arrive(
    _ node: NodeID, as goal: Standing, _ client: KeyValueClient, _ format: OutputFormat
  ) async throws {
    if !noWait {
      Interruption.watch()
      var arrival = MemberArrival(node: node, goal: goal, monitor: TerminalMonitor())
      try await arrival.watch(client, until: .now + patience.duration)
    }
    if format == .json {
      let (membership, document) = try await client.membersDocument()
      return try MemberReport(membership: membership, document: document).print(as: .json)
    }
    try Printer.print(
      noWait
        ? "the membership change has started: see kvctl member ls"
        : MemberArrival.sentence(node, reached: goal))
  }
}
