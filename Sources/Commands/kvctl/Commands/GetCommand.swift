internal import ArgumentParser
internal import BinaryCodec
internal import ClientProtocol
internal import ClusterAdmin
internal import JSONText
internal import KeyValueClient

/// The consistency level of a read, and the revision or time to read at.
struct ReadOptions: ParsableArguments {
  @Flag(help: "Read the node's local state: faster, but possibly stale (etcd: serializable).")
  var stale = false

  @Flag(help: "Use a leader lease read, if enabled, instead of a quorum round trip.")
  var byLease = false

  @Option(help: "Read at this revision.")
  var revision: UInt64?

  @Option(
    help: ArgumentHelp(
      "Read at this time: '10 minutes ago', 14:05, '2026-12-01 14:05'.", valueName: "time"),
    transform: PointInTime.option)
  var at: PointInTime?

  var consistency: Consistency { stale ? .stale : byLease ? .lease : .linearizable }
  func validate() throws {
    guard !(stale && byLease) else {
      throw ValidationError("--stale and --by-lease are mutually exclusive")
    }
    guard revision == nil || at == nil else {
      throw ValidationError("--revision and --at are mutually exclusive")
    }
  }

  /// The revision to read at, or nil for the latest.
  func wantedRevision(_ client: KeyValueClient) async throws(ClientError) -> Revision? {
    guard let at else { return revision.map { Revision($0) } }
    return try await client.moment(at: at.time).revision
  }
}

struct GetCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "get", abstract: "Print the value of a key.",
    discussion: """
      Reads are linearizable by default.

      With the default output format, a pipe or file receives the exact bytes of the value. On a \
      terminal, control characters are escaped and a newline is added.

      Exits with 3 if the key does not exist.

      Examples:
        kvctl get greeting
        kvctl get greeting -o json
        kvctl get greeting --at '10 minutes ago'
      """)

  @Argument(help: "Key (accepts escapes such as \\xHH).")
  var key: KeyArgument
  @OptionGroup var read: ReadOptions
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let client = try connection.client(dialer: Dialer())
    let found = try await client.get(
      key.bytes, revision: read.wantedRevision(client), consistency: read.consistency)
    guard let found else {
      throw CommandFailure(
        "there is no key \(EscapedText.string(key.bytes)) (kvctl ls lists keys)", status: .negative)
    }
    var printer = Printer()
    switch output.format {
    case .simple:
      try printer.write(found.value)
      if Terminal.Stream.output.isTerminal { try printer.line([]) }
    case .json:
      var writer = JSONWriter()
      writer.value(found)
      try printer.line(writer.bytes)
    case .table:
      var table = Table.ofKeys(withValues: true)
      table.add(found, withValue: true)
      for line in table.lines { try printer.line(line) }
    }
    try printer.flush()
  }
}
