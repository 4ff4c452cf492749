package import AdminSupport
internal import BinaryCodec
internal import JSONText

/// Reads numbered records from an input, detecting its format and tracking the position.
package struct InputRecordStream: ~Copyable {
  private enum InputFormat: Equatable {
    case tsv(TSVReader.FormatConfidence)
    /// CSV. If the separator is nil, it is detected from the first rows.
    case csv(CSVSeparator?)
    case ndjson(isDeclared: Bool)
    case consul
  }

  private var lines: LineReader
  private let hasHeader: Bool?
  private var format: InputFormat
  /// The parser for the input's format, created when the first record is requested.
  private var reader: (any RecordReader)?
  private var records = 0
  private var hasWarned = false
  /// True during `check`, which may read the first line several times, in several formats.
  private var isChecking = false
  private let monitor: any ProgressMonitor
  /// A note for the user on how the input was interpreted.
  package private(set) var note: String?

  package init(
    _ input: consuming TextFileReader, _ options: RecordParsingOptions,
    monitor: any ProgressMonitor
  ) {
    self.monitor = monitor
    let named = options.expectsJSON ? .ndjson : RecordFormat(fileName: input.name)
    lines = LineReader(input)
    hasHeader = options.hasHeader
    format =
      switch options.format ?? named {
      case .ndjson: .ndjson(isDeclared: options.format != nil)
      case .consul: .consul
      case .tsv: .tsv(.declared)
      case nil where options.separator == nil: .tsv(.none)
      case .csv, nil: .csv(options.separator)
      }
  }

  var name: String { lines.name }
  var size: Int? { lines.size }

  private var isJSON: Bool {
    switch format {
    case .ndjson, .consul: true
    case .tsv, .csv: false
    }
  }

  mutating func next() throws(CommandFailure) -> LoadRecord? {
    if reader == nil { reader = try makeReader() }
    while let line = try nextInput() {
      do throws(RecordParseError) {
        guard let (key, value) = try record(on: line) else { continue }
        records += 1
        let record = LoadRecord(number: records - 1, key: key, value: value, end: position)
        if record.number == 0 { warnIfHeader(record) }
        if !isChecking, !hasWarned, let warning = reader?.warning {
          hasWarned = true
          monitor.warn("\(name): line \(lines.lines): \(warning)")
        }
        return record
      } catch {
        throw failure(error.reason)
      }
    }
    if let open = reader?.openLines, open > 0 {
      throw failure(RecordParseError.unclosed.reason, line: lines.lines + 1 - open)
    }
    do throws(RecordParseError) { try reader?.finish() } catch { throw failure(error.reason) }
    return nil
  }

  /// Returns the next line or, for a Consul export, the input through the next `}`. At most one
  /// record ends in the returned bytes.
  private mutating func nextInput() throws(CommandFailure) -> Bytes? {
    guard format == .consul else { return try lines.next() }
    return try lines.nextChunk(through: UInt8(ascii: "}"))
  }

  private func warnIfHeader(_ first: LoadRecord) {
    guard !isChecking, hasHeader == nil, !isJSON, first.resemblesHeader else { return }
    monitor.warn(
      "\(name): line \(lines.lines) looks like a header, but is loaded as the key "
        + "'\(EscapedText.string(first.key))'; pass --header to skip it, or "
        + "--no-header if it is data")
  }

  /// Parses one line and returns the record that ends on it, or nil if no record does.
  private mutating func record(
    on line: Bytes
  ) throws(RecordParseError) -> (key: Bytes, value: Bytes)? {
    // Skip the UTF-8 and blank-line checks for Consul input, whose chunks can end inside a
    // character or string. The JSON scanner validates each complete record instead.
    guard format != .consul else { return try reader?.read(line, end: .none) }
    guard !lines.needsUTF8Validation || UTF8Text.isWellFormed(line) else {
      throw .invalidUTF8(line)
    }
    let isBlank = line.allSatisfy { $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\t") }
    guard !isBlank || reader?.openLines != 0 else { return nil }
    return try reader?.read(line, end: lines.end)
  }

  /// Skips to the position that an earlier run reached. Throws if the input up to there has
  /// changed.
  mutating func skip(to position: InputPosition) throws(CommandFailure) {
    while records < position.records, try next() != nil {}
    guard self.position == position else {
      throw CommandFailure(
        "\(name) is not the input that the state file was written for: pass a new file name "
          + "to --state"
      )
    }
  }

  private var position: InputPosition {
    InputPosition(records: records, bytes: lines.bytes, checksum: lines.checksum)
  }

  private func failure(_ reason: String, line: Int? = nil) -> CommandFailure {
    CommandFailure("\(name): line \(line ?? lines.lines): \(reason)")
  }

  private mutating func makeReader() throws(CommandFailure) -> any RecordReader {
    if format == .tsv(.none) || format == .ndjson(isDeclared: false),
      ConsulRecord.beginsExport(try lines.peek())
    {
      format = .consul
      note = "\(name) is read as a Consul export: its values are decoded from base64"
    }
    switch format {
    case .tsv(let confidence):
      return TSVReader(
        confidence, hasHeader: hasHeader == true, allowsMultilineCells: lines.isRewindable)
    case .csv(let declared):
      let found = try findSeparator(declared)
      return CSVReader(found, hasHeader: hasHeader)
    case .ndjson(let isDeclared): return NDJSONReader(isDeclared: isDeclared)
    case .consul: return ConsulReader()
    }
  }

  /// Returns the CSV separator. The user's choice takes precedence, followed by a leading `sep=`
  /// line, which is skipped. Without either, this picks the separator that splits the first rows
  /// into the same number of cells.
  private mutating func findSeparator(
    _ declared: CSVSeparator?
  ) throws(CommandFailure) -> CSVSeparator {
    let start = try lines.peek()
    let announced = CSVSeparator.announced(by: start)
    if announced != nil { _ = try lines.next() }
    if let known = declared ?? announced { return known.padded(in: start) }
    let possible = CSVSeparator.candidates(start)
    guard possible.count < 2 else {
      let names = possible.map(\.name).joined(separator: " or ")
      throw failure("the separator is ambiguous (\(names)); specify it with --separator", line: 1)
    }
    return possible.first ?? .comma
  }
}

extension InputRecordStream {
  /// Validates the whole input and rewinds, so that invalid input is rejected before anything is
  /// written. Does nothing if the input cannot be rewound.
  package mutating func check(_ sizes: RecordSizeLimits? = nil) throws(CommandFailure) {
    guard lines.isRewindable else { return }
    isChecking = true
    defer { isChecking = false }
    let sizes = sizes ?? RecordSizeLimits()
    var startsWithHeader: Bool
    do throws(CommandFailure) {
      startsWithHeader = try validateAll(sizes)
    } catch {
      guard format == .tsv(.none) else { throw error }
      startsWithHeader = try resolveTSVAmbiguity(error, sizes)
    }
    guard !startsWithHeader || hasHeader != nil || format == .tsv(.declared) || isJSON else {
      throw failure(
        "the row looks like a header: pass --header to skip it, or --no-header if it is data",
        line: 1)
    }
    try rewind()
  }

  /// Handles input that was assumed to be TSV but failed to parse. Falls back to tab-separated CSV
  /// if the input is valid CSV and contains no backslash. A backslash would be ambiguous, because
  /// it starts an escape only in TSV.
  private mutating func resolveTSVAmbiguity(
    _ problem: CommandFailure, _ sizes: RecordSizeLimits
  ) throws(CommandFailure) -> Bool {
    format = .csv(.tab)
    try rewind()
    if (try? validateAll(sizes)) != nil {
      guard (reader as? CSVReader)?.hasBackslash == false else { throw problem }
      note =
        "\(name) is read as tab-separated CSV: quotation marks around fields are removed; "
        + "--format tsv keeps them"
      return false
    }
    format = .tsv(.likely)
    try rewind()
    return try validateAll(sizes)
  }

  private mutating func rewind() throws(CommandFailure) {
    try lines.rewind()
    reader = nil
    records = 0
  }

  /// Validates all records. Returns true if there are several records and the first one looks like
  /// a header row.
  private mutating func validateAll(_ sizes: RecordSizeLimits) throws(CommandFailure) -> Bool {
    var startsWithHeader = false
    var (endsInCells, hasCells) = (true, true)
    while let record = try next() {
      guard !monitor.isInterrupted else {
        throw CommandFailure("interrupted before anything was written")
      }
      if let excess = sizes.violation(of: record) { throw failure(excess) }
      if record.number == 0 { startsWithHeader = record.isHeader }
      endsInCells = endsInCells && record.value.last == UInt8(ascii: "\t")
      hasCells = hasCells && record.value.indexOfByte(of: UInt8(ascii: "\t")) != nil
    }
    guard !endsInCells || records == 0 || format != .tsv(.none) else {
      throw failure(
        "every line ends with an empty cell: pass --format csv to drop it, or --format tsv if the "
          + "tab belongs to the value")
    }
    if hasCells, records > 0, format == .tsv(.none) {
      note =
        "every line of \(name) has more than one tab: the value is everything after the first; "
        + "pass --format tsv to confirm that"
    }
    return startsWithHeader && records > 1
  }
}
