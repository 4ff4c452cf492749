internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import KeyValueClient

struct DelCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "del", abstract: "Delete a key or a range of keys.",
    discussion: """
      An empty prefix, or a range without a start or an end, requires --all, or confirmation on a \
      terminal. Exits with 3 if no key was deleted.

      Examples:
        kvctl del greeting
        kvctl del --prefix sessions/
        kvctl del --start logs/2026-01 --end logs/2026-07
        kvctl del --prefix "" --all
      """)

  @Argument(help: "Key (accepts escapes such as \\xHH).")
  var key: KeyArgument?
  @Option(help: "Delete all keys with this prefix (accepts escapes such as \\xHH).")
  var prefix: KeyArgument?
  @OptionGroup var bounds: RangeOptions
  @Flag(help: "Allow an empty prefix, or a range that is open at either end.")
  var all = false
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  private var selection: KeySelection {
    get throws { try KeySelection(key: key, prefix: prefix, start: bounds.start, end: bounds.end) }
  }

  func validate() throws {
    try selection.confirm(all: all || Terminal.isInteractive, to: "delete")
  }

  func run() async throws {
    let selection = try selection
    let client = try connection.client(dialer: Dialer())
    if selection.isOpen, !all { try await confirm(selection.range, client) }
    let response = try await client.delete(selection.range)
    var printer = Printer()
    switch output.format {
    case .simple, .table:
      try printer.line("deleted \(response.count), revision \(response.revision.number)")
    case .json:
      try printer.line(#"{"deleted":\#(response.count),"revision":\#(response.revision.number)}"#)
    }
    try printer.flush()
    if response.count == 0 {
      throw CommandFailure("no such key, nothing was deleted", status: .negative)
    }
  }

  private func confirm(_ range: KeyRange, _ client: KeyValueClient) async throws {
    let count = try await client.page(RangeQuery(range: range, content: .countOnly)).count
    let cluster = try await client.status().cluster
    try Terminal.requireConfirmation(
      "This deletes \(range.text) in cluster \(cluster): \(NumberFormat.counted(count, "key")).",
      toType: "all")
  }
}
