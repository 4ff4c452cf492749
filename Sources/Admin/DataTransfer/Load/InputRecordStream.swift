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
  private let options: RecordParsingOptions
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
  /// The number of records that were skipped because they had a lease.
  private(set) var leased = 0

  package init(
    _ input: consuming TextFileReader, _ options: RecordParsingOptions,
    monitor: any ProgressMonitor
  ) {
    self.monitor = monitor
    let named = options.expectsJSON ? .ndjson : RecordFormat(fileName: input.name)
    lines = LineReader(input)
    self.options = options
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
    guard let record = try nextRecord() else { return nil }
    // Reject a first row that looks like a header, except in `check`, which may yet detect CSV.
    guard record.number == 0, !isChecking, !isJSON, options.hasHeader == nil, !options.loadsAllRows,
      record.resemblesHeader
    else { return record }
    let line = lines.lines
    guard try nextRecord() != nil else { return record }
    throw failure(
      "the row looks like a header: pass --header to skip it, or --no-header if it is data",
      line: line)
  }

  private mutating func nextRecord() throws(CommandFailure) -> LoadRecord? {
    if reader == nil { reader = try makeReader() }
    while let line = try nextInput() {
      do throws(RecordParseError) {
        guard let (key, value) = try record(on: line) else { continue }
        guard options.includesLeased || reader?.isLeased != true else {
          leased += 1
          continue
        }
        records += 1
        let record = LoadRecord(number: records - 1, key: key, value: value, end: position)
        try checkIsData(record)
        if !isChecking, !hasWarned, let warning = reader?.warning {
          hasWarned = true
          monitor.warn("\(name): line \(lines.lines): \(warning)")
        }
        return record
      } catch {
        throw failure(error.reason)
      }
    }
    if let open = reader?.unfinishedRecordLines, open > 0 {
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

  private func checkIsData(_ record: LoadRecord) throws(RecordParseError) {
    guard !isJSON, !options.loadsAllRows, let other = record.nonDataRowKind(under: reader?.header)
    else { return }
    throw RecordParseError(
      "the row \(WriteBatch.KeyWrite.quoted(record.key)) looks like \(other): remove it and any "
        + "other row that is not data, or pass --all-rows to load it as a key")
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
    guard !isBlank || reader?.unfinishedRecordLines != 0 else { return nil }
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
      // The first read determines the encoding.
      _ = try lines.peek()
      return TSVReader(
        confidence, hasHeader: options.hasHeader == true, allowsMultilineCells: lines.isRewindable,
        isForeign: !lines.isVerbatim)
    case .csv(let declared):
      let found = try findSeparator(declared)
      return CSVReader(found, hasHeader: options.hasHeader)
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
    do throws(CommandFailure) { try validateAll(sizes) } catch {
      guard format == .tsv(.none) else { throw error }
      try resolveTSVAmbiguity(error, sizes)
    }
    try rewind()
  }

  /// Handles input that was assumed to be TSV but failed to parse. Falls back to tab-separated CSV
  /// if the input is valid CSV and contains no backslash. A backslash would be ambiguous, because
  /// it starts an escape only in TSV.
  private mutating func resolveTSVAmbiguity(
    _ problem: CommandFailure, _ sizes: RecordSizeLimits
  ) throws(CommandFailure) {
    format = .csv(.tab)
    try rewind()
    if (try? validateAll(sizes)) != nil {
      guard (reader as? CSVReader)?.hasBackslash == false else { throw problem }
      note =
        "\(name) is read as tab-separated CSV: quotation marks around fields and further cells are "
        + "removed; --format tsv keeps them"
      return
    }
    format = .tsv(.likely)
    try rewind()
    try validateAll(sizes)
  }

  private mutating func rewind() throws(CommandFailure) {
    try lines.rewind()
    reader = nil
    (records, leased) = (0, 0)
  }

  private mutating func validateAll(_ sizes: RecordSizeLimits) throws(CommandFailure) {
    while let record = try next() {
      guard !monitor.isInterrupted else {
        throw CommandFailure("interrupted before anything was written")
      }
      if let excess = sizes.violation(of: record) { throw failure(excess) }
    }
  }
}
