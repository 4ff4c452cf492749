internal import ArgumentParser
internal import ClusterAdmin
internal import DataTransfer
internal import JSONText
internal import KeyValueClient

struct LoadCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "load", abstract: "Writes many keys from a file.",
    discussion: """
      TSV: key, tab, value; escapes as for keys (a backslash in a value is written \\\\): what ls \
      --values prints. CSV: a spreadsheet's table, with commas, semicolons or tabs; a first row \
      may name the columns key and value. NDJSON: {"key":…,"value":…} on each line, key_b64 and \
      value_b64 for bytes that are no text; a value that is no text is stored as its JSON. Of two \
      records with one key the later wins.

      A file is read through before anything is written, and refused whole if a line is no record. \
      Text is UTF-8, or what a byte-order mark or --encoding says.

      It survives failures of the leader: a put whose reply was lost is sent again, which is \
      harmless unless something else writes the same keys meanwhile (or the input has a key twice, \
      and a node freezes with the first of them). With --state it remembers \
      what was acknowledged, and the same command goes on from there after an interruption; the \
      file stays when the load is complete, so that a repetition does nothing.
      """)

  @Argument(help: "The file; - or nothing: standard input.")
  var file: String = "-"
  @Option(help: "tsv, csv or ndjson; default: by the file's name and what stands in it.")
  var format: RecordFormat?
  @Option(
    help: ArgumentHelp(
      "How the text is stored, as iconv names it: UTF-16LE, windows-1252; bytes: take it as it is.",
      valueName: "name"))
  var encoding: TextEncoding?
  @Option(
    help: ArgumentHelp(
      "What separates a table's cells: a character, or tab.", valueName: "character"))
  var separator: TableSeparator?
  @Flag(
    inversion: .prefixedNo, help: "The first row names the columns, or is a record like the others."
  )
  var header: Bool?
  @Option(help: "Remember in this file what was acknowledged, and go on from there.")
  var state: String?
  @Option(help: "Requests in flight.")
  var inFlight = 64
  @Option(
    help: ArgumentHelp("Where to connect, as for the other commands.", valueName: "host:port,…"))
  var endpoints: String?
  @OptionGroup var access: AccessOptions
  @Option(help: ArgumentHelp("Give up a record after this long.", valueName: "time"))
  var timeout = TimeText(.seconds(60))
  @OptionGroup var output: OutputOptions

  func validate() throws {
    guard (1...512).contains(inFlight) else {
      throw ValidationError("--in-flight must lie between 1 and 512.")
    }
  }

  func run() async throws {
    let client = KeyValueClient(
      ClientConfiguration(
        toward: try access.resolve(endpoints), deadline: timeout.duration))
    let state = try state.map { path throws(CommandFailure) in try Destination.regularFile(path) }
    let resuming: LoadState? = try state.flatMap { path throws(CommandFailure) in
      try LoadState.read(path)
    }
    var source = RecordSource(
      try TextInput(file, encoding: encoding),
      RecordOptions(format: format, separator: separator, hasHeader: header))
    Interruption.watch()
    let sizes = try await RecordSizes.of(client)
    do throws(CommandFailure) {
      try source.check(sizes)
    } catch {
      throw CommandFailure("\(error.message) (nothing was written)", status: error.status)
    }
    if let note = source.note { Terminal.complain(note) }
    let start = ContinuousClock.now
    var loader = try Loader(
      client, source, inFlight: inFlight, cluster: try await client.status().cluster,
      statePath: state, resuming: resuming, monitor: TerminalMonitor())
    let result = try await loader.run()
    try print(result, seconds: (ContinuousClock.now - start) / .seconds(1))
  }

  private func print(_ result: Loader.Result, seconds: Double) throws(OutputFault) {
    let rate = Double(result.loaded) / max(0.001, seconds)
    var printer = Printer()
    switch output.format {
    case .simple, .table:
      let skipped =
        result.skipped > 0 ? ", \(Figures.grouped(result.skipped)) were loaded before" : ""
      try printer.line(
        "loaded \(Figures.grouped(result.loaded)) records, \(Figures.bytes(result.bytes)), in "
          + "\(Figures.seconds(seconds)) (\(Figures.grouped(Int(rate)))/s)\(skipped)")
    case .json:
      var writer = JSONWriter()
      writer.beginObject()
      writer.member("loaded", UInt64(result.loaded))
      writer.member("skipped", UInt64(result.skipped))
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
extension TableSeparator: ExpressibleByArgument {}
extension TextEncoding: ExpressibleByArgument {}
