internal import ArgumentParser
internal import ClusterAdmin
internal import DataTransfer
internal import JSONText
internal import KeyValueClient

struct LoadCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "load", abstract: "Bulk-load keys from a TSV, CSV, NDJSON or Consul file.",
    discussion: """
      TSV: each line has a key, a tab and a value, as printed by kvctl ls --values. Both use \
      backslash escapes; write a backslash as \\\\. If a backslash may be text, as in a \
      spreadsheet's C:\\temp, the file needs --format csv (text) or --format tsv (escapes).

      CSV: fields are separated by commas, semicolons or tabs. An optional header row names the \
      key and value columns.

      NDJSON: one {"key":…,"value":…} object per line, with key_b64 and value_b64 for binary \
      data. A non-string value is stored as JSON. Records with a lease, such as the locks \
      in an export, are skipped.

      Consul: the output of consul kv export, or the same records one per line. Values are decoded \
      from base64; flags are dropped.

      If a key occurs twice, the last record wins.

      A file is validated first, and nothing is written if any line is invalid. The encoding is \
      UTF-8 unless a byte-order mark or --encoding specifies another.

      If the leader fails, puts whose response was lost are retried. A retry can overwrite \
      another client's write to the same key. If the input repeats a key, a stalled node can also \
      apply the earlier value last.

      With --state, rerunning an interrupted load resumes it. The state file is kept after \
      completion, so a further run does nothing.

      Examples:
        kvctl load packages.tsv --state packages.state
        kvctl load prices.csv --encoding windows-1252
      """)

  @Argument(help: "Input file, or - for standard input.")
  var file: String = "-"
  @Option(
    help: "Input format: tsv, csv, ndjson or consul. Default: detected from name and content.")
  var format: RecordFormat?
  @Option(
    help: ArgumentHelp(
      "Text encoding, by its iconv name (UTF-16LE, windows-1252), or bytes for no conversion.",
      valueName: "name"))
  var encoding: TextEncoding?
  @Option(help: ArgumentHelp("CSV field separator: a character, or tab.", valueName: "character"))
  var separator: CSVSeparator?
  @Flag(inversion: .prefixedNo, help: "Whether the first TSV or CSV row is a header.")
  var header: Bool?
  @Flag(help: "Load rows that look like a title, a repeated header or a total, instead of failing.")
  var allRows = false
  @Flag(help: "Load keys that had a lease, such as locks, as permanent keys.")
  var includeLeased = false
  @Option(help: "Record progress in this file, and resume from it.")
  var state: String?
  @Option(help: "Maximum number of concurrent requests.")
  var inFlight = 64
  @Option(
    help: ArgumentHelp(
      "Comma-separated client endpoints. Default: see kvctl get --help.", valueName: "host:port,…"))
  var endpoints: String?
  @OptionGroup var access: TLSAndAuthOptions
  @Option(help: ArgumentHelp("Timeout for each record, including retries.", valueName: "time"))
  var timeout = DurationArgument(.seconds(60))
  @OptionGroup var output: OutputOptions

  func validate() throws {
    guard (1...512).contains(inFlight) else {
      throw ValidationError("--in-flight must be between 1 and 512.")
    }
  }

  func run() async throws { try await run(expectsJSON: false, dialer: Dialer()) }

  /// - Parameter expectsJSON: Whether to parse the input as JSON when `--format` is omitted,
  ///   regardless of the file name.
  func run(expectsJSON: Bool, dialer: Dialer) async throws {
    let client = KeyValueClient(
      ClientConfiguration(
        toward: try access.resolve(endpoints, dialer: dialer), deadline: timeout.duration,
        dialer: dialer))
    let state = try state.map { path throws(CommandFailure) in
      try OutputDestination.regularFile(path)
    }
    let resuming: LoadCheckpoint? = try state.flatMap { path throws(CommandFailure) in
      try LoadCheckpoint.read(path)
    }
    var source = InputRecordStream(
      try TextFileReader(file, encoding: encoding),
      RecordParsingOptions(
        format: format, separator: separator, hasHeader: header, expectsJSON: expectsJSON,
        loadsAllRows: allRows, includesLeased: includeLeased))
    InterruptSignal.watch()
    let sizes = try await RecordSizeLimits.of(client)
    do throws(CommandFailure) {
      try source.check(sizes)
    } catch {
      throw CommandFailure("\(error.message) (nothing was written)", status: error.status)
    }
    if let note = source.note { Terminal.printError(note) }
    let start = ContinuousClock.now
    var loader = try BulkLoader(
      client, source, inFlight: inFlight, cluster: try await client.status().cluster,
      statePath: state, resuming: resuming, monitor: TerminalProgressMonitor())
    let result = try await loader.run()
    if result.leased > 0 {
      Terminal.printError(
        "skipped \(NumberFormat.counted(result.leased, "key")) attached to a lease, such as locks; "
          + "--include-leased loads such keys, which then never expire")
    }
    try print(result, seconds: (ContinuousClock.now - start) / .seconds(1))
  }

  private func print(_ result: BulkLoader.Result, seconds: Double) throws(OutputError) {
    let rate = Double(result.loaded) / max(0.001, seconds)
    var printer = Printer()
    switch output.format {
    case .simple, .table:
      let skipped =
        result.skipped > 0 ? ", skipped \(NumberFormat.grouped(result.skipped)) already loaded" : ""
      try printer.line(
        "loaded \(NumberFormat.grouped(result.loaded)) records, "
          + "\(NumberFormat.bytes(result.bytes)), in \(NumberFormat.seconds(seconds)) "
          + "(\(NumberFormat.grouped(Int(rate)))/s)\(skipped)")
    case .json:
      var writer = JSONWriter()
      writer.beginObject()
      writer.member("loaded", UInt64(result.loaded))
      writer.member("skipped", UInt64(result.skipped))
      writer.member("skipped_leased", UInt64(result.leased))
      writer.member("bytes", result.bytes)
      writer.name("seconds")
      writer.value(seconds)
      writer.endObject()
      try printer.line(writer.bytes)
    }
    try printer.flush()
  }
}

extension RecordFormat: ExpressibleByArgument {}
extension CSVSeparator: ExpressibleByArgument {}
extension TextEncoding: ExpressibleByArgument {}
