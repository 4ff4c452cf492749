internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import RaftTypes

struct StatusCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "status", abstract: "Show the status of the cluster and its nodes.",
    discussion: """
      Queries every endpoint and combines the responses. -o json prints the response of GET \
      /v1/cluster from the most up-to-date node. Exits with 4 if the cluster has no leader. \
      Fails if the endpoints belong to different clusters, recovery epochs or recoveries.

      Examples:
        kvctl status
        kvctl status --endpoints 10.0.0.1:7379,10.0.0.2:7379 -o json
      """)

  @OptionGroup var width: WidthOption
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let dialer = Dialer()
    let view = try await MergedClusterStatus.gather(
      connection.resolvedWithoutVIPCheck(dialer: dialer),
      timeout: min(connection.timeout.duration, .milliseconds(1500)), dialer: dialer)
    for warning in view.warnings { Terminal.printError(warning) }
    var printer = Printer()
    switch output.format {
    case .json:
      try printer.line(view.document)
    case .simple, .table:
      for line in StatusScreen(status: view.status, isWide: width.isWide).lines {
        try printer.line(line)
      }
    }
    try printer.flush()
    guard view.status.leader != nil else {
      if let node = view.status.nodes.first(where: \.isSuperseded) {
        throw CommandFailure(
          "the cluster accepts no writes: node \(node.id.number) \(node.remarks[0])",
          status: .unavailable)
      }
      throw CommandFailure(
        "the cluster has no leader: a majority of the voters must be running and able to reach "
          + "each other",
        status: .unavailable)
    }
  }
}
