internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import KeyValueClient
internal import RaftTypes

/// Whether, and for how long, a command waits for a membership change to complete.
struct MembershipWaitOptions: ParsableArguments {
  @Flag(help: "Return once the change has started. Follow it with kvctl member ls.")
  var noWait = false
  @Option(help: ArgumentHelp("How long to wait for the change to complete.", valueName: "time"))
  var waitTimeout = DurationArgument(.seconds(600))

  /// Shows progress until `node` reaches the status `goal`, then prints the result.
  func waitForMember(
    _ node: NodeID, as goal: MemberStatus, _ client: KeyValueClient, _ format: OutputFormat
  ) async throws {
    if !noWait {
      InterruptSignal.watch()
      var waiter = MembershipChangeWaiter(
        node: node, goal: goal, monitor: TerminalProgressMonitor())
      try await waiter.wait(client, until: .now + waitTimeout.duration)
    }
    if format == .json {
      let (membership, document) = try await client.membersDocument()
      return try MemberReport(membership: membership, document: document).print(as: .json)
    }
    try Printer.print(
      noWait
        ? "the membership change has started: see kvctl member ls"
        : MembershipChangeWaiter.message(node, reached: goal))
  }
}
