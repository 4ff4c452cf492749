internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import KeyValueClient

struct VIPHistoryCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "history", abstract: "Show past VIP holders and failover gaps.",
    discussion: """
      The history comes from the Raft log, so it is the same on every node and uses the leaders' \
      timestamps. It includes everything committed before the request.

      GAP is the time from the previous holder's release, or from the election, until the node \
      held the VIP. DOWN is the time without service, including failure detection, or - if unknown.

      Examples:
        kvctl vip history
      """)

  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let dialer = Dialer()
    let timeout = min(connection.timeout.duration, .milliseconds(1500))
    let view = try await MergedClusterStatus.gather(
      connection.resolved(dialer: dialer), timeout: timeout, dialer: dialer)
    guard let leader = view.status.leader,
      let endpoint = await view.endpoint(of: leader, within: timeout, dialer: dialer)
    else {
      throw CommandFailure(
        "the cluster has no known leader; check kvctl status", status: .unavailable)
    }
    let client = dialer.client(endpoint, within: connection.timeout.duration)
    defer { client.close() }
    // A linearizable read first ensures that the leader has applied every acknowledged entry.
    _ = try await client.page(RangeQuery(range: .all, content: .countOnly))
    let (claims, document) = try await client.addressHistory()
    var printer = Printer()
    switch output.format {
    case .json: try printer.line(document)
    case .simple, .table:
      for line in VIPHistoryTable(claims).lines { try printer.line(line) }
    }
    try printer.flush()
  }
}
