internal import ArgumentParser
internal import ClientProtocol
internal import KeyValueClient

struct DelCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "del", abstract: "Deletes a key or a range of keys.",
    discussion: """
      A range that is everything, as of an empty prefix, is asked about on a terminal and refused \
      elsewhere unless --all says so too. Exit status 3 when there was nothing to delete.
      """)

  @Argument(help: "The key, with escapes.")
  var key: KeyText?
  @Option(help: "Every key with this prefix, with escapes.")
  var prefix: KeyText?
  @OptionGroup var bounds: RangeOptions
  @Flag(help: "The range may be all keys there are: --prefix \"\" --all.")
  var all = false
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let range = try chosenRange()
    let client = try connection.client()
    if range == .all { try await confirm(client) }
    let answer = try await client.delete(range, all: range == .all)
    var printer = Printer()
    switch output.format {
    case .simple, .table:
      try printer.line("deleted \(answer.count), revision \(answer.revision.number)")
    case .json:
      try printer.line(#"{"deleted":\#(answer.count),"revision":\#(answer.revision.number)}"#)
    }
    try printer.flush()
    if answer.count == 0 {
      throw CommandFailure("no such key, nothing was deleted", status: .negative)
    }
  }

  private func confirm(_ client: KeyValueClient) async throws {
    guard !all else { return }
    guard Terminal.canAsk else {
      throw CommandFailure(
        "that range is every key of the cluster: add --all to delete them all; nothing was deleted",
        status: .usage)
    }
    let count = try await client.page(RangeQuery(range: .all, content: .countOnly)).count
    let cluster = try await client.status().cluster
    try Terminal.ask(
      "This deletes all \(Figures.grouped(count)) keys of cluster \(cluster).", toType: "all")
  }

  private func chosenRange() throws -> KeyRange {
    let range = try bounds.range(prefix: prefix)
    switch (key, range) {
    case (let key?, nil): return .key(key.bytes)
    case (nil, let range?): return range
    default: throw ValidationError("Give a key, or --prefix, or --start and --end.")
    }
  }
}
