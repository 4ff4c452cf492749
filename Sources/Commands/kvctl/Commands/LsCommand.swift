internal import ArgumentParser
internal import BinaryCodec
internal import ClientProtocol
internal import ClusterAdmin
internal import DataTransfer
internal import Glibc
internal import JSONText
internal import KeyValueClient

struct LsCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "ls", abstract: "List keys in byte order.",
    discussion: """
      Prints one key per line. --values adds a tab and the value, with both escaped, which is the \
      TSV format of kvctl load. -o json prints one object per line. All keys are read at the same \
      revision. A user who may read only some of the keys gets those, and a warning.

      Examples:
        kvctl ls
        kvctl ls config/ --values
        kvctl ls sessions/ --count
        kvctl ls --match 'users/*/email'
      """,
    aliases: ["list"])

  @Argument(help: "List only keys with this prefix (accepts escapes such as \\xHH).")
  var prefix: KeyArgument?
  @OptionGroup var bounds: RangeOptions
  @Option(
    help: ArgumentHelp(
      """
      List only keys whose whole name matches: * is any text, even with slashes, ? is one \
      character, and [a-z] is one of a set.
      """,
      valueName: "pattern"))
  var match: KeyArgument?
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
    let literal = match?.bytes.prefix { !"*?[".utf8.contains($0) }
    let query = RangeQuery(
      range: try bounds.range(prefix: prefix) ?? .prefix(literal ?? []),
      revision: try await read.wantedRevision(client), order: reverse ? .descending : .ascending,
      content: values && !count ? .keysAndValues : .keysOnly)
    let parts = try await client.readableParts(
      of: query, consistency: read.consistency, monitor: TerminalProgressMonitor())
    var (printer, table) = (Printer(), Table.ofKeys(withValues: values))
    let found = try await scan(parts, client) { item in
      switch output.format {
      case .table: table.add(item, withValue: values)
      case .json: try printer.line(JSONWriter.object { $0.members(of: item, withValue: values) })
      case .simple:
        var line: [UInt8] = []
        EscapedText.write(item.key, into: &line)
        if values {
          line.append(UInt8(ascii: "\t"))
          EscapedText.write(item.value, into: &line)
        }
        try printer.line(line)
      }
    }
    try printer.flush()
    if count {
      try output.print(["\(found)"]) { $0.member("count", found) }
    } else if output.format == .table {
      try Printer.print(table.lines)
    }
    if found == 0, let prefix, prefix.bytes.contains(where: "*?".utf8.contains) {
      Terminal.printError("a prefix is literal; for a pattern, use kvctl ls --match '\(prefix)'")
    }
  }

  /// Passes the matching keys to `show`, unless they are only counted. Returns their number.
  private func scan(
    _ parts: [RangeQuery], _ client: KeyValueClient, show: (KeyValue) throws -> Void
  ) async throws -> UInt64 {
    // With this locale, `?` matches a character of UTF-8 instead of a byte.
    if match != nil { setlocale(LC_CTYPE, "C.UTF-8") }
    let wanted = count ? nil : limit.map { UInt64($0) }
    var found: UInt64 = 0
    for var part in parts where found != wanted {
      if count, match == nil {
        part.content = .countOnly
        found += try await client.page(part, consistency: read.consistency).count
        continue
      }
      if match == nil { part.limit = wanted.map { UInt32($0 - found) } }
      for try await item in client.range(part, consistency: read.consistency)
      where matches(item.key) {
        if !count { try show(item) }
        found += 1
        if found == wanted { break }
      }
    }
    return found
  }

  private func matches(_ key: Bytes) -> Bool {
    // A NUL would end the C string, so it is matched as another control character.
    func text(_ bytes: Bytes) -> [CChar] {
      bytes.map { CChar(truncatingIfNeeded: max($0, 1)) } + [0]
    }
    return match.map { fnmatch(text($0.bytes), text(key), FNM_NOESCAPE) == 0 } ?? true
  }
}
