internal import AdminJSON
internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import ClusterHealth
internal import JSONText
internal import KeyValueClient
internal import RaftTypes

struct StatusCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "status", abstract: "Show the status of the cluster and its nodes.",
    discussion: """
      Queries every endpoint and combines the responses. -o json prints the result in the \
      format of GET /v1/cluster. Exits with 4 if the cluster has no leader. \
      Fails if the endpoints belong to different clusters, recovery epochs or recoveries. \
      docs/reference/CONDITIONS.md explains the codes in the STATE column.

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
    try await view.completeAddresses(
      isRequired: check, by: connection, timeout: timeout, dialer: dialer)
    let screen = StatusScreen(status: view.status, isWide: width.isWide)
    var printer = Printer()
    switch output.format {
    case .json:
      var json = JSONWriter()
      view.status.writeJSON(to: &json)
      try printer.line(json.bytes)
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
}
