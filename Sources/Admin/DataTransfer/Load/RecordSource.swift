package import AdminSupport
internal import BinaryCodec
internal import JSONText

/// The records of an input, numbered, each with the mark behind it.
package struct RecordSource: ~Copyable {
  /// What the input is read as.
  private enum Form: Equatable {
    case tsv(TSVReader.Trust)
    /// Without a separator the first rows say which.
    case table(TableSeparator?)
    case ndjson(isDeclared: Bool)
    case consul
  }

  private var lines: LineReader
  private let hasHeader: Bool?
  private var form: Form
  /// Nil before the first line.
  private var reader: (any RecordReader)?
  private var records = 0
  private var hasWarned = false
  /// True during `check`, which may read the first line several times, in several formats.
  private var isChecking = false
  private let monitor: any ProgressMonitor
  /// What a person should know of how the input was understood.
  package private(set) var note: String?

  package init(
    _ input: consuming TextInput, _ options: RecordOptions,
    monitor: any ProgressMonitor
  ) {
    self.monitor = monitor
    let named = options.expectsJSON ? .ndjson : RecordFormat(fileName: input.name)
    lines = LineReader(input)
    hasHeader = options.hasHeader
    form =
      switch options.format ?? named {
      case .ndjson: .ndjson(isDeclared: options.format != nil)
      case .consul: .consul
      case .tsv: .tsv(.declared)
      case nil where options.separator == nil: .tsv(.none)
      case .csv, nil: .table(options.separator)
      }
  }

  var name: String { lines.name }
  var size: Int? { lines.size }

  private var isJSON: Bool {
    switch form {
    case .ndjson, .consul: true
    case .tsv, .table: false
    }
  }

  mutating func next() throws(CommandFailure) -> LoadRecord? {
    if reader == nil { reader = try begin() }
    while let line = try nextInput() {
      do throws(RecordError) {
        guard let (key, value) = try record(on: line) else { continue }
        records += 1
        let record = LoadRecord(number: records - 1, key: key, value: value, end: mark)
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
      throw failure(RecordError.unclosed.reason, line: lines.lines + 1 - open)
    }
    do throws(RecordError) { try reader?.finish() } catch { throw failure(error.reason) }
    return nil
  }

  /// The next piece of input in which at most one record ends.
  private mutating func nextInput() throws(CommandFailure) -> Bytes? {
    guard form == .consul else { return try lines.next() }
    return try lines.nextChunk(through: UInt8(ascii: "}"))
  }

  private func warnIfHeader(_ first: LoadRecord) {
    guard !isChecking, hasHeader == nil, !isJSON, first.resemblesHeader else { return }
    monitor.warn(
      "\(name): line \(lines.lines) looks like a header, but is loaded as the key "
        + "'\(EscapedText.string(first.key))'; pass --header to skip it, or "
        + "--no-header if it is data")
  }

  /// Nil when no record ends with this line.
  private mutating func record(
    on line: Bytes
  ) throws(RecordError) -> (key: Bytes, value: Bytes)? {
    // A chunk can end inside a character or a string; the JSON scanner checks whole records.
    guard form != .consul else { return try reader?.read(line, end: .none) }
    guard !lines.needsChecking || UTF8Text.isWellFormed(line) else {
      throw .notUnicode(line)
    }
    let isBlank = line.allSatisfy { $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\t") }
    guard !isBlank || reader?.openLines != 0 else { return nil }
    return try reader?.read(line, end: lines.end)
  }

  /// Reads up to `mark`, which an earlier run reached; refuses an input that differs before it.
  mutating func skip(to mark: InputMark) throws(CommandFailure) {
    while records < mark.records, try next() != nil {}
    guard self.mark == mark else {
      throw CommandFailure(
        "\(name) is not the input that the state file was written for: pass a new file name "
          + "to --state"
      )
    }
  }

  private var mark: InputMark {
    InputMark(records: records, bytes: lines.bytes, checksum: lines.checksum)
  }

  private func failure(_ reason: String, line: Int? = nil) -> CommandFailure {
    CommandFailure("\(name): line \(line ?? lines.lines): \(reason)")
  }

  private mutating func begin() throws(CommandFailure) -> any RecordReader {
    if form == .tsv(.none) || form == .ndjson(isDeclared: false),
      ConsulRecord.beginsExport(try lines.preview())
    {
      form = .consul
      note = "\(name) is read as a Consul export: its values are decoded from base64"
    }
    switch form {
    case .tsv(let trust):
      return TSVReader(
        trust, hasHeader: hasHeader == true, mayGoOn: lines.isRepeatable)
    case .table(let declared):
      let found = try findSeparator(declared)
      return TableReader(found, hasHeader: hasHeader)
    case .ndjson(let isDeclared): return NDJSONReader(isDeclared: isDeclared)
    case .consul: return ConsulReader()
    }
  }

  /// What separates the cells of a table: what was declared, what a first line says, which is no
  /// row, or what cuts the first rows evenly.
  private mutating func findSeparator(
    _ declared: TableSeparator?
  ) throws(CommandFailure) -> TableSeparator {
    let start = try lines.preview()
    let announced = TableSeparator.announced(by: start)
    if announced != nil { _ = try lines.next() }
    if let known = declared ?? announced { return known.padded(in: start) }
    let possible = TableSeparator.possible(start)
    guard possible.count < 2 else {
      let names = possible.map(\.name).joined(separator: " or ")
      throw failure("the separator is ambiguous (\(names)); specify it with --separator", line: 1)
    }
    return possible.first ?? .comma
  }
}

extension RecordSource {
  /// Reads everything once and goes back to the start, so that an invalid input is rejected
  /// before any of it is written. One that can be read only once is left as it is.
  package mutating func check(_ sizes: RecordSizes? = nil) throws(CommandFailure) {
    guard lines.isRepeatable else { return }
    isChecking = true
    defer { isChecking = false }
    let sizes = sizes ?? RecordSizes()
    var isHeaded: Bool
    do throws(CommandFailure) {
      isHeaded = try readThrough(sizes)
    } catch {
      guard form == .tsv(.none) else { throw error }
      isHeaded = try settle(error, sizes)
    }
    guard !isHeaded || hasHeader != nil || form == .tsv(.declared) || isJSON else {
      throw failure(
        "the row looks like a header: pass --header to skip it, or --no-header if it is data",
        line: 1)
    }
    try rewind()
  }

  /// What was taken for TSV is invalid as such. It is a spreadsheet's table if it has none as
  /// that, and no backslash, which means something else in either.
  private mutating func settle(
    _ problem: CommandFailure, _ sizes: RecordSizes
  ) throws(CommandFailure) -> Bool {
    form = .table(.tab)
    try rewind()
    if (try? readThrough(sizes)) != nil {
      guard (reader as? TableReader)?.hasBackslash == false else { throw problem }
      note =
        "\(name) is read as tab-separated CSV: quotation marks around fields are removed; "
        + "--format tsv keeps them"
      return false
    }
    form = .tsv(.likely)
    try rewind()
    return try readThrough(sizes)
  }

  private mutating func rewind() throws(CommandFailure) {
    try lines.rewind()
    reader = nil
    records = 0
  }

  /// Whether the first of several records looks like the names of the columns.
  private mutating func readThrough(_ sizes: RecordSizes) throws(CommandFailure) -> Bool {
    var isHeaded = false
    var (endsInCells, hasCells) = (true, true)
    while let record = try next() {
      guard !monitor.isInterrupted else {
        throw CommandFailure("interrupted before anything was written")
      }
      if let excess = sizes.excess(of: record) { throw failure(excess) }
      if record.number == 0 { isHeaded = record.isHeader }
      endsInCells = endsInCells && record.value.last == UInt8(ascii: "\t")
      hasCells = hasCells && record.value.firstPlace(of: UInt8(ascii: "\t")) != nil
    }
    guard !endsInCells || records == 0 || form != .tsv(.none) else {
      throw failure(
        "every line ends with an empty cell: pass --format csv to drop it, or --format tsv if the "
          + "tab belongs to the value")
    }
    if hasCells, records > 0, form == .tsv(.none) {
      note =
        "every line of \(name) has more than one tab: the value is everything after the first; "
        + "pass --format tsv to confirm that"
    }
    return isHeaded && records > 1
  }
}
