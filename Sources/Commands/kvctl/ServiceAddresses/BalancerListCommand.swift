internal import ArgumentParser
internal import ClusterAdmin
internal import JSONText
internal import KeyValueClient

struct BalancerListCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "ls", abstract: "List balancers, and the health and traffic of their backends.",
    discussion: """
      The holder counts open connections (CONNS), and the bytes SENT to and RECEIVED from each \
      backend. In direct mode, replies bypass it. An unknown count is -, or null in JSON.

      Examples:
        kvctl balancer ls
        kvctl balancer ls web -o json
      """,
    aliases: ["list"])

  @Argument(help: BalancerCommand.nameHelp) var name: String?
  @OptionGroup var width: WidthOption
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    try await connection.client(dialer: Dialer()).withAddressesOrStaleCopy { list, _ in
      let reports = try BalancerReport.all(matching: name, in: list)
      let lines = reports.map { $0.lines(isWide: width.isWide) }.joined(separator: [""])
      try output.print(Array(lines)) { json in
        json.member("balancers", each: reports) { $1.write(to: &$0) }
      }
    }
  }
}
