internal import ArgumentParser
internal import ClusterAdmin
internal import ClusterBootstrap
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
  @Option(
    help: ArgumentHelp(
      "Authenticate as root with the secret in this directory (see kvctl cluster secret).",
      valueName: "dir"))
  var secret: String?
  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    let dialer = Dialer()
    if let secret {
      try dialer.encrypt(ClientCertificates(rootOf: ClusterSecretDirectory(secret).loadCA()))
    }
    InterruptSignal.watch()
    try await MembershipPlan.trim(above: NodeID(last.number))
      .run(connection.configuration(dialer: dialer), monitor: TerminalProgressMonitor()) {
        try Printer.print($0)
      }
    try Printer.print("no member has an ID above \(last.number)")
  }
}
