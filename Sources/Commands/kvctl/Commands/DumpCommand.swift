internal import ArgumentParser
internal import ClusterAdmin
internal import ClusterManifest

struct DumpCommand: AsyncParsableCommand {
  enum Format: String, ExpressibleByArgument, CaseIterable { case yaml, json }

  static let configuration = CommandConfiguration(
    commandName: "dump",
    abstract: "Print addresses, balancers, roles, users and quotas for kvctl apply.",
    discussion: """
      Passwords, drains and default values are left out. For keys, see kvctl export.

      Examples:
        kvctl dump > site.yaml
      """)

  @Option(name: [.customShort("o"), .customLong("output")], help: "Output format.")
  var format = Format.yaml
  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    let cluster = try await ClusterState.read(from: connection.client(dialer: Dialer()))
    var printer = Printer()
    for line in format == .json ? [cluster.json] : cluster.yamlLines { try printer.line(line.utf8) }
    try printer.flush()
    if cluster.isRestricted {
      Terminal.printError(
        "roles, users, quotas and the paths and arguments of health checks are left out: reading "
          + "them needs the role root")
    }
  }
}
