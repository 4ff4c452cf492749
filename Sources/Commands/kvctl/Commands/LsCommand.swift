internal import ArgumentParser
internal import BinaryCodec
internal import ClientProtocol
internal import ClusterAdmin
internal import JSONText
internal import KeyValueClient

struct LsCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "ls", abstract: "List keys in byte order.",
    discussion: """
      Prints one key per line. --values adds a tab and the value, with both escaped, which is the \
      TSV format of kvctl load. -o json prints one object per line. All keys are read at the same \
      revision.

      Examples:
        kvctl ls
        kvctl ls config/ --values
        kvctl ls sessions/ --count
      """,
    aliases: ["list"])

  @Argument(help: "List only keys with this prefix (accepts escapes such as \\xHH).")
  var prefix: KeyArgument?
  @OptionGroup var bounds: RangeOptions
  @Option(help: "Maximum number of keys.")
  var limit: UInt32?
  @Flag(help: "Also print values.")
  var values = false
  @Flag(help: "Print only the number of keys.")
  var count = false
  @Flag(help: "List in descending order.")
  var reverse = false
  @OptionGroup var read: ReadOptions
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let client = try connection.client(dialer: Dialer())
    let revision = try await read.wantedRevision(client)
    var query = RangeQuery(
      range: try bounds.range(prefix: prefix) ?? .all, revision: revision,
      order: reverse ? .descending : .ascending, content: values ? .keysAndValues : .keysOnly,
      limit: limit)
    if count {
      query.content = .countOnly
      query.limit = nil
      return try await printCount(client.page(query, consistency: read.consistency).count)
    }
    let items = client.range(query, consistency: read.consistency)
    switch output.format {
    case .simple, .json: try await printLines(items)
    case .table: try await printTable(items)
    }
  }

  private func printCount(_ count: UInt64) throws(OutputError) {
    try Printer.print(output.format == .json ? #"{"count":\#(count)}"# : "\(count)")
  }

  private func printLines(_ items: RangeSequence) async throws {
    var printer = Printer()
    var writer = JSONWriter()
    var line: [UInt8] = []
    for try await item in items {
      if output.format == .json {
        writer.removeAll()
        writer.value(item, withValue: values)
        try printer.line(writer.bytes)
        continue
      }
      line.removeAll(keepingCapacity: true)
      EscapedText.write(item.key, into: &line)
      if values {
        line.append(UInt8(ascii: "\t"))
        EscapedText.write(item.value, into: &line)
      }
      try printer.line(line)
    }
    try printer.flush()
  }

  private func printTable(_ items: RangeSequence) async throws {
    var table = Table.ofKeys(withValues: values)
    for try await item in items { table.add(item, withValue: values) }
    try Printer.print(table.lines)
  }
}
