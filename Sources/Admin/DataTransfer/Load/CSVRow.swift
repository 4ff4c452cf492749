internal import BinaryCodec

/// Parses one CSV row (RFC 4180). A quoted cell may contain separators, line breaks and doubled
/// quotation marks.
struct CSVRow {
  /// A cell's content and whether it was quoted.
  struct Cell: Equatable {
    var content: Bytes
    var isQuoted = false
  }

  private static let quote = UInt8(ascii: "\"")
  private static let space = UInt8(ascii: " ")

  let separator: UInt8
  private(set) var cells: [Cell] = []
  /// Whether a quoted cell is unfinished. `content` holds its bytes so far.
  private var isInQuotes = false
  private var content: [UInt8] = []
  private var bytes = 0

  init(separator: UInt8) { self.separator = separator }

  /// Whether all cells are empty.
  var isEmpty: Bool { cells.allSatisfy(\.content.isEmpty) }

  /// Parses the row's next line. Returns false if the row continues on another line.
  ///
  /// - Parameter end: The line ending, which is appended to an unfinished quoted cell.
  mutating func read(_ line: Bytes, end: [UInt8]) throws(RecordParseError) -> Bool {
    bytes += line.count + end.count
    guard bytes <= Limits.lineBytes else {
      throw RecordParseError(
        "the row is longer than \(Limits.lineBytes) bytes; a quotation mark may be unclosed"
      )
    }
    var rest = line
    guard isInQuotes ? try readQuoted(&rest) : try readCell(&rest) else { return continueCell(end) }
    // At the start of each iteration, `rest` begins with a separator. Drop it and parse the cell
    // that follows, which may be empty.
    while !rest.isEmpty {
      rest = rest.dropFirst()
      guard try readCell(&rest) else { return continueCell(end) }
    }
    return true
  }

  private mutating func continueCell(_ end: [UInt8]) -> Bool {
    content += end
    return false
  }

  private mutating func readCell(_ rest: inout Bytes) throws(RecordParseError) -> Bool {
    guard cells.count < Limits.rowCells else {
      throw RecordParseError(
        "the row has more than \(Limits.rowCells) cells; check that this is the right file")
    }
    let text = rest.drop { $0 == Self.space }
    if text.first == Self.quote {
      isInQuotes = true
      content = []
      rest = text.dropFirst()
      return try readQuoted(&rest)
    }
    let end = rest.indexOfByte(of: separator) ?? rest.endIndex
    cells.append(Cell(content: rest[..<end]))
    rest = rest[end...]
    return true
  }

  /// Parses a cell after its opening quote. Returns false if the closing quote is not on this line.
  private mutating func readQuoted(_ rest: inout Bytes) throws(RecordParseError) -> Bool {
    while let quoteIndex = rest.indexOfByte(of: Self.quote) {
      content += rest[..<quoteIndex]
      rest = rest[(quoteIndex + 1)...]
      if rest.first == Self.quote {
        content.append(Self.quote)
        rest = rest.dropFirst()
        continue
      }
      rest = rest.drop { $0 == Self.space }
      guard rest.isEmpty || rest.first == separator else {
        throw RecordParseError(
          "unexpected text after a cell's closing quotation mark; write a quotation mark "
            + "inside a cell as two quotation marks")
      }
      cells.append(Cell(content: content[...], isQuoted: true))
      isInQuotes = false
      return true
    }
    content += rest
    rest = []
    return false
  }
}
