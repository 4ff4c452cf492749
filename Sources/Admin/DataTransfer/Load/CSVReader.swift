internal import AdminSupport
internal import BinaryCodec

/// Parses CSV in which two columns hold the key and the value.
///
/// A first row with cells named `key` and `value` selects those columns, and other columns are
/// ignored.
struct CSVReader: RecordReader {
  private let separator: CSVSeparator
  private let hasHeader: Bool?
  /// The column indexes of the key and the value.
  private var columns = (key: 0, value: 1)
  /// Whether a header row selected the columns, in which case extra columns are allowed.
  private var hasNamedColumns = false
  private var hasReadFirstRow = false
  /// The header row's cells, and how many of them are named: spreadsheets pad it with empty ones.
  private var width: (cells: Int, named: Int)?
  private(set) var header: [Bytes]?
  private var row: CSVRow?
  private(set) var unfinishedRecordLines = 0
  /// Whether the input contains a backslash, which is literal in CSV but starts an escape in TSV.
  private(set) var hasBackslash = false

  init(_ separator: CSVSeparator, hasHeader: Bool?) {
    self.separator = separator
    self.hasHeader = hasHeader
  }

  mutating func read(
    _ line: Bytes, end: LineReader.LineEnding
  ) throws(RecordParseError) -> (key: Bytes, value: Bytes)? {
    hasBackslash = hasBackslash || line.indexOfByte(of: UInt8(ascii: "\\")) != nil
    var row = self.row ?? CSVRow(separator: separator.byte)
    self.row = nil
    guard try row.read(line, end: end.bytes) else {
      self.row = row
      unfinishedRecordLines += 1
      return nil
    }
    unfinishedRecordLines = 0
    return row.isEmpty ? nil : try record(row.cells.map(content))
  }

  private func content(_ cell: CSVRow.Cell) -> Bytes {
    let isPadded = separator.isPadded && !cell.isQuoted && cell.content.first == UInt8(ascii: " ")
    return isPadded ? cell.content.dropFirst() : cell.content
  }

  private mutating func record(
    _ cells: [Bytes]
  ) throws(RecordParseError) -> (key: Bytes, value: Bytes)? {
    if !hasNamedColumns, hasHeader != false, let key = Self.column(of: "key", in: cells),
      let value = Self.column(of: "value", in: cells)
    {
      guard !hasReadFirstRow else {
        throw RecordParseError(
          "the header is not the first row: remove the rows above it, or pass --no-header if it "
            + "is data")
      }
      columns = (key, value)
      hasNamedColumns = true
    }
    defer { hasReadFirstRow = true }
    let used = (cells.lastIndex { !$0.isEmpty } ?? 0) + 1
    if !hasReadFirstRow, hasNamedColumns || hasHeader == true {
      header =
        hasNamedColumns ? [cells[columns.key], cells[columns.value]] : Array(cells.prefix(2))
      width = hasNamedColumns ? (cells.count, used) : nil
      return nil
    }
    // Detect an unquoted separator in a cell. With over two columns, the extra cells may be empty.
    if let width, used > width.named || cells.count > width.cells && width.named > 2 {
      let whole = cells.dropFirst(columns.value).prefix(2).joined(separator: [separator.byte])
      throw RecordParseError(
        "\(cells.count) cells, but the header names \(width.named): if a cell contains "
          + "\(separator.name), as in \"\(EscapedText.string(Bytes(whole.prefix(40))))\", quote "
          + "it; if the row has another column, name that in the header")
    }
    guard hasNamedColumns || used <= 2 else {
      throw RecordParseError(
        "\(used) cells instead of a key and a value; quote any value that contains "
          + "\(separator.name), or add a header row with the columns key and value")
    }
    guard cells.count > max(columns.key, columns.value) else {
      let shown = EscapedText.string(cells.last?.prefix(40) ?? [])
      throw RecordParseError("no \(separator.name) between key and value in \"\(shown)\"")
    }
    guard !cells[columns.key].isEmpty else { throw .emptyKey }
    return (cells[columns.key], cells[columns.value])
  }

  private static func column(of name: String, in cells: [Bytes]) -> Int? {
    cells.firstIndex { cell in
      cell.count < 16
        && String(decoding: cell, as: UTF8.self).lowercased().split(separator: " ") == [name[...]]
    }
  }
}
