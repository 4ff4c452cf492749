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
      Fails if the endpoints belong to different clusters, recovery epochs or recoveries. \
      docs/reference/HEALTH.md explains the codes in the STATE column.

      Examples:
        kvctl status
        kvctl status --check
        kvctl status --endpoints 10.0.0.1:7379,10.0.0.2:7379 -o json
      """)

  @Flag(help: "Exit with 1 unless clients can write, and the VIP and all addresses are served.")
  var check = false
  @OptionGroup var width: WidthOption
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  private var timeout: Duration { min(connection.timeout.duration, .milliseconds(1500)) }

  func run() async throws {
    let dialer = Dialer()
    var view = try await MergedClusterStatus.gather(
      connection.resolvedWithoutVIPCheck(dialer: dialer),
      timeout: timeout, dialer: dialer)
    for warning in view.warnings { Terminal.printError(warning) }
    if let list = try await addresses(of: view, dialer: dialer) {
      view.status.addresses = list.summaries
    }
    let screen = StatusScreen(status: view.status, isWide: width.isWide)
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
    let outages = screen.assessment.problems.filter(\.isOutage)
    guard let cause = outages.first else { return }
    if view.status.leader == nil {
      let effect = cause.code == .superseded ? "accepts no writes" : "has no leader"
      let subject = cause.node.map { "node \($0.number) " } ?? ""
      throw CommandFailure(
        "the cluster \(effect): \(subject)\(cause.message); \(cause.remedy)", status: .unavailable)
    }
    if check { throw CommandFailure("\(cause); \(cause.remedy)") }
  }

  /// Lists the service addresses if the status lacks them, as from a server below feature level 6,
  /// or if a new leader is still waiting for their reports. Without `--check`, the leader's
  /// conditions are enough if the request fails.
  private func addresses(
    of view: MergedClusterStatus, dialer: Dialer
  ) async throws -> ServiceAddressList? {
    let status = view.status
    let isAbridged = status.nodes.contains {
      $0.has(.addressDown) || $0.has(.addressUnknown) || $0.has(.addressNoFailover)
    }
    let isNeeded = status.addresses?.contains { $0.state == .unknown } ?? (check || isAbridged)
    guard let leader = status.leader, status.level > .first, isNeeded else { return nil }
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
