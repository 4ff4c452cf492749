internal import AdminSupport
internal import BinaryCodec

/// A spreadsheet's table, two cells of which are the key and the value.
///
/// A first row with the cells `key` and `value` names them, whatever else it holds.
struct TableReader: RecordReader {
  private let separator: TableSeparator
  private let hasHeader: Bool?
  /// Where key and value stand.
  private var places = (key: 0, value: 1)
  /// Whether a header said so: the other cells may hold anything then.
  private var areNamed = false
  private var isBegun = false
  private var row: TableRow?
  private(set) var openLines = 0
  /// Whether a backslash was seen: it stands for itself here, and begins an escape in TSV.
  private(set) var hasBackslash = false

  init(_ separator: TableSeparator, hasHeader: Bool?) {
    self.separator = separator
    self.hasHeader = hasHeader
  }

  mutating func read(
    _ line: Bytes, end: LineReader.End
  ) throws(RecordError) -> (key: Bytes, value: Bytes)? {
    hasBackslash = hasBackslash || line.firstPlace(of: UInt8(ascii: "\\")) != nil
    var row = self.row ?? TableRow(separator: separator.byte)
    self.row = nil
    guard try row.read(line, end: end.bytes) else {
      self.row = row
      openLines += 1
      return nil
    }
    openLines = 0
    return row.isEmpty ? nil : try record(row.cells.map(content))
  }

  private func content(_ cell: TableRow.Cell) -> Bytes {
    let isPadded = separator.isPadded && !cell.isQuoted && cell.content.first == UInt8(ascii: " ")
    return isPadded ? cell.content.dropFirst() : cell.content
  }

  private mutating func record(
    _ cells: [Bytes]
  ) throws(RecordError) -> (key: Bytes, value: Bytes)? {
    if !areNamed, hasHeader != false, let key = Self.place(of: "key", in: cells),
      let value = Self.place(of: "value", in: cells)
    {
      guard !isBegun else {
        throw RecordError(
          "the header is not the first row: remove the rows above it, or pass --no-header if it "
            + "is data")
      }
      places = (key, value)
      areNamed = true
    }
    defer { isBegun = true }
    if !isBegun, areNamed || hasHeader == true { return nil }
    let used = (cells.lastIndex { !$0.isEmpty } ?? 0) + 1
    guard areNamed || used <= 2 else {
      throw RecordError(
        "\(used) cells instead of a key and a value; quote any value that contains "
          + "\(separator.name), or add a header row with the columns key and value")
    }
    guard cells.count > max(places.key, places.value) else {
      let shown = EscapedText.string(cells.last?.prefix(40) ?? [])
      throw RecordError("no \(separator.name) between key and value in \"\(shown)\"")
    }
    guard !cells[places.key].isEmpty else { throw .emptyKey }
    return (cells[places.key], cells[places.value])
  }

  private static func place(of name: String, in cells: [Bytes]) -> Int? {
    cells.firstIndex { cell in
      cell.count < 16
        && String(decoding: cell, as: UTF8.self).lowercased().split(separator: " ") == [name[...]]
    }
  }
}
