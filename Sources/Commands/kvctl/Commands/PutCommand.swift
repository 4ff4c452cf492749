internal import ArgumentParser
internal import BinaryCodec
internal import ClientProtocol
internal import ClusterAdmin
internal import JSONText
internal import KeyValueClient

/// The source of a value: an argument, standard input or a file.
struct ValueSourceOptions: ParsableArguments {
  @Argument(help: "Value, stored verbatim, or - to read standard input.")
  var value: String?

  @Option(name: [.customShort("f"), .long], help: "Read the value from this file.")
  var file: String?

  @Flag(help: "Accept empty input from - or --file, which is what a failed command leaves.")
  var allowEmpty = false

  func validate() throws {
    guard (value == nil) != (file == nil) else {
      throw ValidationError(
        "Specify the value as an argument, as - for standard input, or with --file.")
    }
  }

  func bytes() throws(CommandFailure) -> Bytes {
    guard let path = value == "-" ? "-" : file else { return Array((value ?? "").utf8)[...] }
    let bytes = try InputFile(path).readAll(limit: Limits.inputBytes)
    guard bytes.isEmpty, !allowEmpty else { return bytes }
    throw CommandFailure(
      "\(path == "-" ? "standard input" : path) is empty, so nothing was written; check the "
        + "command that produced it, or add --allow-empty to store an empty value")
  }
}

struct PutCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "put", abstract: "Set the value of a key.",
    discussion: """
      If the response is lost, the write is retried with the same idempotency key and applied \
      only once.

      That needs room in the cluster's table of such keys. Otherwise put fails and reports that \
      the outcome is unknown, unless you pass --resend to retry anyway.
      With --resend, a stalled node may still apply the first attempt later and overwrite a newer \
      value. Use it only if no other client writes the key until every contacted node is running \
      again.

      Examples:
        kvctl put greeting hello
        kvctl put workers/7 alive --ttl 30s
        kvctl put config/shop --file shop.yaml
        kvctl put -- flags --verbose
      """)

  @Argument(help: "Key (accepts escapes such as \\xHH).")
  var key: KeyArgument
  @OptionGroup var value: ValueSourceOptions
  @Option(help: "Delete the key after this time unless it is written again: 30s, 5m, 1h.")
  var ttl: DurationArgument?
  @Option(help: "Attach the key to the lease with this ID.")
  var lease: LeaseIDArgument?
  @Option(help: "Write only while this lock is held (fencing): $QUOIN_LOCK from kvctl lock.")
  var lock: LockTokenArgument?
  @Flag(help: "Also print the previous value.")
  var prev = false
  @Flag(help: "Retry after a lost response, even without an idempotency key.")
  var resend = false
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func validate() throws {
    guard ttl == nil || lease == nil else {
      throw ValidationError("--ttl and --lease are mutually exclusive.")
    }
  }

  func run() async throws {
    let response = try await connection.client(dialer: Dialer()).put(
      key.bytes, value.bytes(), lease: lease?.id, timeToLive: ttl?.duration, holding: lock?.proof,
      wantsPrevious: prev, ifUnknown: resend ? .sendAgain : .fail)
    try response.print(as: output.format)
  }
}

struct CasCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "cas", abstract: "Compare-and-swap: set a key only if it is unchanged.",
    discussion: """
      Requires --revision or --absent. If the comparison fails, writes nothing and exits with 3.

      Examples:
        kvctl cas owner ann --absent
        kvctl cas owner bob --revision 42
      """)

  @Argument(help: "Key (accepts escapes such as \\xHH).")
  var key: KeyArgument
  @OptionGroup var value: ValueSourceOptions
  @Option(help: "Require this modification revision, as shown by get -o json.")
  var revision: UInt64?
  @Flag(help: "Require that the key does not exist.")
  var absent = false
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func validate() throws {
    guard (revision == nil) == absent else {
      throw ValidationError("Specify either --revision or --absent.")
    }
  }

  func run() async throws {
    let condition = revision.map { PutCondition.modRevision(Revision($0)) } ?? .absent
    let response = try await connection.client(dialer: Dialer()).put(
      key.bytes, value.bytes(), if: condition)
    try response.print(as: output.format)
  }
}

extension PutResponse {
  fileprivate func print(as format: OutputFormat) throws(OutputError) {
    var printer = Printer()
    switch format {
    case .simple:
      try printer.line("revision \(revision.number)")
      if let previous { try printer.line("before: " + EscapedText.string(previous.value)) }
    case .json:
      var writer = JSONWriter()
      writer.beginObject()
      writer.member("revision", revision.number)
      if let previous {
        writer.name("previous")
        writer.value(previous)
      }
      writer.endObject()
      try printer.line(writer.bytes)
    case .table:
      var table = Table([("REVISION", .right), ("BEFORE", .left)])
      table.add(["\(revision.number)", previous.map { EscapedText.string($0.value) } ?? "-"])
      for line in table.lines { try printer.line(line) }
    }
    try printer.flush()
  }
}
