internal import ArgumentParser
internal import BinaryCodec
internal import ClientProtocol
internal import ClusterAdmin
internal import CommandSupervision
internal import JSONText
internal import KeyValueClient

struct WatchCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "watch", abstract: "Stream changes, or run a command for each.",
    discussion: """
      Prints the revision, put or delete, the key and the value, escaped and separated by tabs. -o \
      json prints one line per revision. The watch resumes after a lost connection without missing \
      events.

      A command receives the event in QUOIN_REVISION, QUOIN_TYPE, QUOIN_KEY and QUOIN_VALUE, and \
      the exact value on standard input. QUOIN_KEY_ESCAPED is the key in the form that kvctl \
      accepts. Events are handled one at a time.

      Examples:
        kvctl watch greeting
        kvctl watch --prefix config/ --from 4200
        kvctl watch --prefix config/ -- systemctl reload shop
      """)

  @Argument(help: "Key or prefix to watch (accepts escapes such as \\xHH).")
  var key: KeyArgument
  @Flag(help: "Watch all keys with this prefix.")
  var prefix = false
  @Option(help: "Start at this revision, which can be in the past. Default: only new events.")
  var from: UInt64?
  @OptionGroup var stop: ChildTerminationOptions
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions
  @Argument(parsing: .postTerminator, help: "Command to run for each event, after --.")
  var command: [String] = []

  func validate() throws {
    guard from != 0 else { throw ValidationError("--from must be at least 1.") }
    guard prefix || !key.bytes.isEmpty else {
      throw ValidationError("The key is empty. To watch all keys, use --prefix \"\".")
    }
  }

  func run() async throws {
    let range = prefix ? KeyRange.prefix(key.bytes) : .key(key.bytes)
    let changes = try connection.client(dialer: Dialer()).watch(
      range, from: from.map { Revision($0) })
    guard command.isEmpty else {
      let handler = WatchCommandRunner(
        command, gracePeriod: stop.killAfter.duration, TerminalProgressMonitor()
      ) {
        Environment.current.forHandler(of: $0)
      }
      return try await handler.run(changes)
    }
    for try await change in changes {
      var printer = Printer()
      try change.print(to: &printer, as: output.format)
      try printer.flush()
    }
  }
}

extension KeyEvent {
  var typeName: String { item == nil ? "delete" : "put" }
}

extension RevisionEvents {
  fileprivate func print(
    to printer: inout Printer, as format: OutputFormat
  ) throws(OutputError) {
    switch format {
    case .simple, .table:
      for event in events {
        var line = Array("\(revision.number)\t\(event.typeName)\t".utf8)
        EscapedText.write(event.key, into: &line)
        if let item = event.item {
          line.append(UInt8(ascii: "\t"))
          EscapedText.write(item.value, into: &line)
        }
        try printer.line(line)
      }
    case .json:
      var writer = JSONWriter()
      writer.beginObject()
      writer.member("revision", revision.number)
      writer.name("events")
      writer.beginArray()
      for event in events {
        writer.beginObject()
        writer.member("type", event.typeName)
        if let item = event.item {
          writer.members(of: item)
        } else {
          writer.member("key", data: event.key)
        }
        writer.endObject()
      }
      writer.endArray()
      writer.endObject()
      try printer.line(writer.bytes)
    }
  }
}
