internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import KeyValueClient

struct DelCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "del", abstract: "Delete a key or a range of keys.",
    discussion: """
      Deleting all keys requires --all, or confirmation on a terminal. Exits with 3 if no key was \
      deleted.

      Examples:
        kvctl del greeting
        kvctl del --prefix sessions/
        kvctl del --prefix "" --all
      """)

  @Argument(help: "Key (accepts escapes such as \\xHH).")
  var key: KeyArgument?
  @Option(help: "Delete all keys with this prefix (accepts escapes such as \\xHH).")
  var prefix: KeyArgument?
  @OptionGroup var bounds: RangeOptions
  @Flag(help: "Allow a range that covers all keys.")
  var all = false
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let range = try chosenRange()
    let client = try connection.client(dialer: Dialer())
    if range == .all { try await confirm(client) }
    let response = try await client.delete(range, all: range == .all)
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

  private func confirm(_ client: KeyValueClient) async throws {
    guard !all else { return }
    guard Terminal.isInteractive else {
      throw CommandFailure(
        "the range covers every key in the cluster; add --all to delete them all; nothing "
          + "was deleted",
        status: .usage)
    }
    let count = try await client.page(RangeQuery(range: .all, content: .countOnly)).count
    let cluster = try await client.status().cluster
    try Terminal.requireConfirmation(
      "This deletes all \(NumberFormat.grouped(count)) keys of cluster \(cluster).", toType: "all")
  }

  private func chosenRange() throws -> KeyRange {
    let range = try bounds.range(prefix: prefix)
    switch (key, range) {
    case (let key?, nil): return .key(key.bytes)
    case (nil, let range?): return range
    default: throw ValidationError("Specify a key, or --prefix, or --start and --end.")
    }
  }
}
