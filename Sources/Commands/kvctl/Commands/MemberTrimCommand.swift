internal import ArgumentParser
internal import ClusterAdmin
internal import ClusterBootstrap
internal import JSONText
internal import RaftTypes

struct MemberTrimCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "trim", abstract: "Remove all members above an ID, before scaling down.",
    discussion: """
      Run this before you stop the replicas. It is safe to repeat.

      Examples:
        kvctl member trim 3
        kvctl member trim 3 --secret /etc/quoin-secret --endpoints quoin-0:7379
      """)

  @Argument(help: "The highest node ID to keep.") var last: NodeIDArgument
  @OptionGroup var secret: SecretOption
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let dialer = try secret.dialer()
    InterruptSignal.watch()
    var changes: [String] = []
    try await MembershipPlan.trim(above: NodeID(last.number))
      .run(connection.configuration(dialer: dialer), monitor: TerminalProgressMonitor()) {
        changes.append($0)
        if output.format != .json { try Printer.print($0) }
      }
    let json = JSONWriter.object {
      $0.member("changed", !changes.isEmpty)
      $0.member("changes", changes)
    }
    try Printer.print(as: output.format, json: json, ["no member has an ID above \(last.number)"])
  }
}

/// Lets the Helm chart's hooks authenticate with the cluster's CA, even if root's password changed.
struct SecretOption: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "Authenticate as root with the secret in this directory (see kvctl cluster secret).",
      valueName: "dir"))
  var secret: String?

  func dialer() throws -> Dialer {
    let dialer = Dialer()
    if let secret {
      try dialer.encrypt(ClientCertificates(rootOf: ClusterSecretDirectory(secret).loadCA()))
    }
    return dialer
  }
}
