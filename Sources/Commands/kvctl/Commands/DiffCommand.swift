internal import ArgumentParser
internal import BinaryCodec
internal import ClientProtocol
internal import ClusterAdmin
internal import DataTransfer
internal import JSONText
internal import KeyValueClient

struct DiffCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "diff", abstract: "Show how a key or a prefix changed between revisions or times.",
    discussion: """
      Prints a unified diff of each value that differs. Without --from, shows the last change of \
      one key. An argument that ends in a slash is a prefix. -o json prints one object per changed \
      key, with both versions. Exits with 3 if no key matches at either point.

      Examples:
        kvctl diff config/shop
        kvctl diff config/ --from '10 minutes ago'
        kvctl diff config/ --from 4200 --to 4250
      """)

  @Argument(help: "Key or prefix (accepts escapes such as \\xHH).")
  var key: KeyArgument
  @Flag(help: "Compare only the key with exactly this name.")
  var singleKey = false
  @Flag(help: "Compare every key that begins with the argument.")
  var prefix = false
  @Option(
    help: ArgumentHelp(
      "The old state: a revision number, '10 minutes ago', 14:05, '2026-12-01 14:05:30'.",
      valueName: "revision|time"), transform: HistoryPoint.option)
  var from: HistoryPoint?
  @Option(
    help: ArgumentHelp("The new state. Default: now.", valueName: "revision|time"),
    transform: HistoryPoint.option)
  var to: HistoryPoint?
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let isKey = singleKey || !prefix && key.bytes.last != UInt8(ascii: "/")
    let range = try KeySelection(key, isPrefix: prefix || !isKey, isKey: isKey).range
    guard isKey || from != nil else { throw ValidationError("A prefix needs --from.") }
    let client = try connection.client(dialer: Dialer())
    var start = try await from?.revision(in: client)
    let ranges = try await client.readableParts(
      of: RangeQuery(range: range), monitor: TerminalProgressMonitor()
    ).map(\.range)
    let latest = try await client.revision(of: ranges[0])
    let end = try await to?.revision(in: client) ?? latest
    if start == nil, let item = try await client.get(key.bytes, revision: end) {
      start = Revision(item.modRevision.number - 1)
      do throws(ClientError) { _ = try await client.get(key.bytes, revision: start) } catch {
        guard error.code == .compacted else { throw error }
        throw CommandFailure(
          "\(key) last changed at revision \(item.modRevision.number), and the history before "
            + "that is compacted", status: CommandFailure.Status(error))
      }
    }
    let advice = isKey ? "; for a prefix, add --prefix" : ""
    guard let start else {
      throw CommandFailure(
        "there is no key \(key); for a deleted key, add --from\(advice)", status: .negative)
    }
    var (printer, hasKeys) = (Printer(), false)
    for range in ranges {
      var older = client.range(RangeQuery(range: range, revision: start)).makeAsyncIterator()
      let newer = client.range(RangeQuery(range: range, revision: end))
      let found = try await newer.pair {
        try await older.next()
      } body: {
        if $1?.value != $2?.value { try print($0, ($1, start), ($2, end), to: &printer) }
      }
      hasKeys = hasKeys || found
    }
    try printer.flush()
    guard !hasKeys else { return }
    throw CommandFailure(
      "no key matches \(key) at revision \(start.number) or \(end.number)\(advice)",
      status: .negative)
  }

  private typealias State = (item: KeyValue?, revision: Revision)

  private func print(_ key: Bytes, _ old: State, _ new: State, to printer: inout Printer) throws {
    guard output.format != .json else {
      return try printer.line(
        JSONWriter.object { json in
          json.member("type", old.item == nil ? "added" : new.item == nil ? "deleted" : "changed")
          json.member("key", data: key)
          for (name, item) in [("from", old.item), ("to", new.item)] as [(StaticString, KeyValue?)]
          {
            json.name(name)
            if let item { json.value(item) } else { json.null() }
          }
        })
    }
    let isText = [old, new].allSatisfy { $0.item?.isText != false }
    for (mark, state) in [("---", old), ("+++", new)] {
      let note = state.item.map { isText ? "" : ", \($0.value.count) bytes" } ?? ", absent"
      // Name the write, as history does: the compared revision may belong to another key.
      let revision = (state.item?.modRevision ?? state.revision).number
      let header = "\(mark) \(EscapedText.string(key)) (revision \(revision)\(note))"
      try printer.line(Terminal.styled(header, .bold))
    }
    guard isText else { return try printer.line("binary values differ; -o json prints them") }
    for line in LineDiff(from: old.item?.value, to: new.item?.value).lines {
      let style: Terminal.Style? = line.hasPrefix("-") ? .red : line.hasPrefix("+") ? .green : nil
      try printer.line(
        style.flatMap { Terminal.hasColor ? Terminal.styled(line, $0) : nil } ?? line)
    }
  }
}

extension KeyValue {
  /// Whether an editor or a diff can show the value.
  var isText: Bool { !value.contains(0) && String(validating: value, as: UTF8.self) != nil }
}
