internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import KeyValueClient
internal import RaftTypes

struct ClusterUpgradeCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "upgrade", abstract: "Finalize a rolling upgrade by raising the feature level.",
    discussion: """
      Run this after every member has been restarted with the new binary. Until you run it, the \
      cluster behaves like the previous version and can be rolled back. Afterwards, older \
      binaries cannot join the cluster. If the leader runs an earlier release, the command fails, \
      or warns if it has raised the level to that release's.

      Level 7 rejects a TTL without a unit, which the Swift client and kvctl of 0.4.0 send. The \
      command therefore fails, and names the senders, if a node has received one in the last 24 \
      hours. It also fails if a member is unreachable.

      Examples:
        kvctl cluster upgrade
      """)

  @Flag(help: "Upgrade despite unreachable members, and clients that send TTLs without a unit.")
  var force = false
  @Flag(help: "Do not ask for confirmation.") var yes = false
  @OptionGroup var secret: SecretOption
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let client = try KeyValueClient(connection.configuration(dialer: secret.dialer()))
    let before = try await client.status()
    if force { try confirm(before) }
    let level = try await client.upgrade(force: force && before.newestLevel >= .durationUnits)
    // A leader on an older release reports success at the highest level that it supports.
    if level < .newest {
      let advice =
        "to reach level \(FeatureLevel.newest.number), upgrade kvnode on every node, and run this "
        + "command again"
      guard level > before.level else {
        throw CommandFailure("the cluster remains at feature level \(level.number); \(advice)")
      }
      Terminal.printError("warning: the leader runs an earlier release; \(advice)")
    }
    try Printer.print(
      output.format == .json
        ? #"{"level":\#(level.number)}"# : "the cluster is at feature level \(level.number)")
  }

  /// Warns and prompts if members are unreachable, because they may have been downgraded since they
  /// last reported their version to the leader.
  private func confirm(_ status: ClusterStatus) throws(CommandFailure) {
    let unreachable = status.nodes.filter { !$0.reachable }
    guard status.level < .newest, !unreachable.isEmpty else { return }
    for node in unreachable {
      Terminal.printError(
        "warning: node \(node.id.number) is unreachable. If it returns with an older binary, it "
          + "cannot rejoin until that is upgraded")
    }
    guard !yes, Terminal.isInteractive else { return }
    try Terminal.requireConfirmation(
      "Raising the feature level cannot be undone.", toType: "upgrade")
  }
}
