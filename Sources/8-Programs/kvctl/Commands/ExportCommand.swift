internal import ArgumentParser
internal import ClientProtocol
internal import DataTransfer

struct ExportCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "export",
    abstract: "Prints keys and values as NDJSON, for any program.",
    discussion: """
      {"key":…,"value":…} on each line, key_b64 and value_b64 for bytes that are no text. All of \
      it is of one revision. kvctl import reads it back: kvctl export user/ | kvctl import -
      """)

  @Argument(help: "Only keys with this prefix, with escapes.")
  var prefix: KeyText?
  @Flag(help: "Leave out keys that live with a lease: locks, sessions, keys with a ttl.")
  var skipLeased = false
  @OptionGroup var bounds: RangeOptions
  @OptionGroup var read: ReadOptions
  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    let client = try connection.client()
    let query = RangeQuery(
      range: try bounds.range(prefix: prefix) ?? .all,
      revision: try await read.wantedRevision(client))
    var printer = Printer()
    let leased = try await Export.run(
      query, from: client, consistency: read.consistency, skipsLeased: skipLeased
    ) { try printer.line($0) }
    try printer.flush()
    guard leased > 0 else { return }
    Terminal.complain(
      "an import would keep \(Figures.counted(leased, "key")) with a lease for ever, locks too: "
        + "--skip-leased leaves such keys out")
  }
}
