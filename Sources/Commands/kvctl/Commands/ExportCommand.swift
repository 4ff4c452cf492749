internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import DataTransfer

struct ExportCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "export", abstract: "Export keys and values as NDJSON.",
    discussion: """
      Prints one {"key":…,"value":…} object per line, with key_b64 and value_b64 for binary data. \
      All keys are read at the same revision. kvctl import reads this format, and skips the \
      keys whose lease field marks them as temporary.

      Examples:
        kvctl export user/ > users.ndjson
        kvctl export --skip-leased --at '1 hour ago' > before.ndjson
      """)

  @Argument(help: "Export only keys with this prefix (accepts escapes such as \\xHH).")
  var prefix: KeyArgument?
  @Flag(help: "Omit keys attached to a lease: locks, sessions and keys with a TTL.")
  var skipLeased = false
  @OptionGroup var bounds: RangeOptions
  @OptionGroup var read: ReadOptions
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let client = try connection.client(dialer: Dialer())
    let query = RangeQuery(
      range: try bounds.range(prefix: prefix) ?? .all,
      revision: try await read.wantedRevision(client))
    var printer = Printer()
    let monitor = TerminalProgressMonitor()
    defer { monitor.clear() }
    // Show no progress indicator if the records are printed to a terminal, where the user already
    // sees them arrive.
    let showsProgress = !Terminal.Stream.output.isTerminal
    var count = 0
    try await KeyExporter.run(
      query, from: client, consistency: read.consistency, skipsLeased: skipLeased
    ) { record in
      try printer.line(record)
      count += 1
      if showsProgress, count % 1000 == 0 {
        monitor.update(share: nil, "exported \(NumberFormat.grouped(count)) keys")
      }
    }
    try printer.flush()
  }
}
