internal import ArgumentParser
internal import CBuildInfo
internal import ClientProtocol
internal import ClusterAdmin
internal import KeyValueClient

struct DebugCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "debug", abstract: "Collect diagnostics for a bug report.",
    discussion: """
      Prints the versions, addresses, status, limits and metrics of every reachable node. The \
      output contains no keys or values, but review it before sharing it.

      Examples:
        kvctl debug > report.txt
      """)

  @OptionGroup var connection: ConnectionOptions

  private static let paths = [
    "/v1/status", "/v1/cluster/members", "/v1/cluster/limits", "/v1/vip", "/v1/vip/history",
    "/metrics",
  ]

  func run() async throws {
    let dialer = Dialer()
    let timeout = min(connection.timeout.duration, .seconds(2))
    let view = try await MergedClusterStatus.gather(
      connection.resolved(dialer: dialer), timeout: timeout, dialer: dialer)
    var printer = Printer()
    try printer.line("kvctl \(String(cString: build_version()))\n")
    for line in StatusScreen(status: view.status).lines { try printer.line(line) }
    try section("/v1/cluster", view.document, &printer)
    for endpoint in await view.endpoints(within: timeout, dialer: dialer) {
      let client = dialer.client(endpoint, within: timeout)
      defer { client.close() }
      for path in Self.paths {
        let text: [UInt8]
        do throws(ClientError) {
          text = try await client.document(path)
        } catch {
          text = Terminal.rendered(error.message)
        }
        try section("\(endpoint)\(path)", text, &printer)
      }
    }
    try printer.flush()
  }

  private func section(
    _ title: String, _ text: [UInt8], _ printer: inout Printer
  ) throws(OutputError) {
    try printer.line("\n== \(title)")
    try printer.line(text)
  }
}
