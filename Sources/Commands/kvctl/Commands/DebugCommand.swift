internal import ArgumentParser
internal import ClusterAdmin
internal import JSONText

struct DebugCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "debug", abstract: "Collect diagnostics for a bug report.",
    discussion: """
      Prints the versions, addresses, status, limits and metrics of every reachable node. The \
      output contains no keys or values, but review it before sharing it. kvctl doctor --bundle \
      adds this machine's configuration and logs.

      Examples:
        kvctl debug > report.txt
      """)

  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let dialer = Dialer()
    let timeout = min(connection.timeout.duration, .seconds(2))
    let view = try await MergedClusterStatus.gather(
      connection.resolved(dialer: dialer), timeout: timeout, dialer: dialer)
    var report = DiagnosticReport(
      [Kvctl.configuration.version, ""] + StatusScreen(status: view.status).lines)
    await report.add(view, timeout: timeout, dialer: dialer)
    guard output.format != .json else {
      return try output.print { $0.member("report", report.text) }
    }
    var printer = Printer()
    try printer.write(Array(report.text.utf8))
    try printer.flush()
  }
}
