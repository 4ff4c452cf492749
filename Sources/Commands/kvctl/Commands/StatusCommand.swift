internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import KeyValueClient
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
        kvctl status --check
        kvctl status --endpoints 10.0.0.1:7379,10.0.0.2:7379 -o json
      """)

  @Flag(help: "Exit with 1 unless the VIP and every service address are known to be served.")
  var check = false
  @OptionGroup var width: WidthOption
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  private var timeout: Duration { min(connection.timeout.duration, .milliseconds(1500)) }

  func run() async throws {
    let dialer = Dialer()
    let view = try await MergedClusterStatus.gather(
      connection.resolvedWithoutVIPCheck(dialer: dialer),
      timeout: timeout, dialer: dialer)
    for warning in view.warnings { Terminal.printError(warning) }
    var screen = StatusScreen(status: view.status, isWide: width.isWide)
    screen.addresses = try await addresses(of: view, dialer: dialer)
    var printer = Printer()
    switch output.format {
    case .json:
      try printer.line(view.document)
    case .simple, .table:
      for line in screen.lines {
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
    if check, let outage = screen.outages.first { throw CommandFailure(outage) }
  }

  /// Lists the service addresses if `--check` or a warning calls for it. Without `--check`, the
  /// warnings are enough if the request fails.
  private func addresses(
    of view: MergedClusterStatus, dialer: Dialer
  ) async throws -> ServiceAddressList? {
    let hasWarning = view.status.nodes.flatMap(\.remarks)
      .contains { $0.hasSuffix(ServiceAddressCondition.warningSuffix) }
    guard let leader = view.status.leader, view.status.level > .first, check || hasWarning else {
      return nil
    }
    // The configured endpoints may begin with the node that has just failed.
    let endpoint = await view.endpoint(of: leader, within: timeout, dialer: dialer)
    do {
      let client =
        try endpoint.map { dialer.client($0, within: timeout) } ?? connection.client(dialer: dialer)
      return try await client.settledServiceAddresses()
    } catch {
      if check { throw error }
      return nil
    }
  }
}
