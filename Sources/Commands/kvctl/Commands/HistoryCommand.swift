internal import AdminJSON
internal import ArgumentParser
internal import BinaryCodec
internal import ClientProtocol
internal import ClusterAdmin
internal import JSONText
internal import KeyValueClient
internal import RaftTypes

struct HistoryCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "history", abstract: "Show who changed a key or prefix, and when.",
    discussion: """
      Lists puts and deletions newest first, back to the end of the retained history \
      (history.keep). An argument that ends in a slash is a prefix, which shows the keys that you \
      may read. The user is unknown for a revision that is compacted, or was written without \
      authentication or below feature level 7. -o json prints one object per line, with \
      untruncated values.

      Examples:
        kvctl history config/motd
        kvctl history config/ --limit 100 -o json
      """)

  @Argument(help: "Key or prefix (accepts escapes such as \\xHH).")
  var key: KeyArgument
  @Flag(help: "Show only the key with exactly this name.")
  var singleKey = false
  @Flag(help: "Show every key that begins with the argument.")
  var prefix = false
  @Option(help: "Omit changes after this revision.")
  var revision: UInt64?
  @Option(help: "Maximum number of changes.")
  var limit = 20
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  private var isKey: Bool { singleKey || !prefix && key.bytes.last != UInt8(ascii: "/") }

  private var selection: KeySelection {
    get throws { try KeySelection(key, isPrefix: prefix || !isKey, isKey: isKey) }
  }

  func validate() throws {
    guard limit > 0 else { throw ValidationError("--limit must be 1 or more.") }
    _ = try selection
  }

  func run() async throws {
    let (client, range) = (try connection.client(dialer: Dialer()), try selection.range)
    let page: KeyHistoryPage
    do throws(ClientError) {
      page = try await client.history(
        of: range, through: revision.map { Revision($0) }, limit: limit)
    } catch {
      guard error.cause == .unknownRoute else { throw error }
      throw CommandFailure(
        "this node's release cannot list history; upgrade it, or name another with --endpoints")
    }
    if page.isPartial { Terminal.printError("showing only the keys that your roles may read") }
    guard let last = page.entries.last else {
      let name = (isKey ? "" : "with the prefix ") + EscapedText.string(key.bytes)
      var message = "there is no key \(name) in the store or its retained history"
      if let revision { message += " up to revision \(revision)" }
      throw CommandFailure(message, status: .negative)
    }
    var printer = Printer()
    if output.format == .json {
      for entry in page.entries { try printer.line(Self.json(entry)) }
    } else {
      for line in table(page.entries).lines { try printer.line(line) }
    }
    try printer.flush()
    if page.more {
      Terminal.printError("stopped at --limit \(limit); raise it to see older versions")
    } else if last.item.version != 1, page.compacted.number > 0 {
      Terminal.printError("the history up to revision \(page.compacted.number) is compacted")
    }
  }

  private static func json(_ entry: KeyHistoryEntry) -> [UInt8] {
    var json = JSONWriter()
    json.beginObject()
    json.member("revision", entry.item.modRevision.number)
    if let time = entry.time { json.member("time_ms", time.milliseconds) }
    json.writeMembers(of: entry.author)
    json.member("key", data: entry.item.key)
    if entry.isDeletion {
      json.member("deleted", true)
    } else {
      json.member("version", entry.item.version)
      json.member("value", data: entry.item.value)
    }
    json.endObject()
    return json.bytes
  }

  private func table(_ entries: [KeyHistoryEntry]) -> Table {
    let columns: [(heading: String, alignment: Table.Alignment)] = [
      ("REVISION", .right), ("WRITTEN", .left), ("USER", .left), ("KEY", .left),
      ("VERSION", .right), ("VALUE", .left),
    ]
    var table = Table(columns.filter { !isKey || $0.heading != "KEY" })
    // The column cuts long values, which would hide the version that broke a document.
    let jsonKeys = Set(entries.filter { JSONDocument.isValid($0.item.value) }.map(\.item.key))
    for entry in entries {
      let item = entry.item
      let user =
        switch entry.author {
        case .unknown: "(unknown)"
        case .leaseExpiry: "(lease expired)"
        case .user(let name, let isRemoved): isRemoved ? "\(name) (removed)" : name
        }
      let isBroken = jsonKeys.contains(item.key) && JSONDocument.syntaxError(in: item.value) != nil
      let text = (isBroken ? "(invalid JSON) " : "") + EscapedText.string(item.value)
      let value = text.count > 100 ? String(text.prefix(99)) + "…" : text
      var row = ["\(item.modRevision.number)", entry.time?.utc ?? "-", user]
      if !isKey { row.append(EscapedText.string(item.key)) }
      table.add(row + (entry.isDeletion ? ["-", "(deleted)"] : ["\(item.version)", value]))
    }
    return table
  }
}
