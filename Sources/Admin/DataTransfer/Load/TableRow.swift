internal import BinaryCodec

/// One row of a table as spreadsheets save it (RFC 4180): cells with a separator between them. What
/// stands in quotation marks may hold separators and line ends, and each quotation mark twice.
struct TableRow {
  /// A cell's content, and how it was written.
  struct Cell: Equatable {
    var content: Bytes
    var isQuoted = false
  }

  private static let quote = UInt8(ascii: "\"")
  private static let space = UInt8(ascii: " ")

  let separator: UInt8
  private(set) var cells: [Cell] = []
  /// A cell whose closing quotation mark is still to come, and its content so far.
  private var isOpen = false
  private var content: [UInt8] = []

  init(separator: UInt8) { self.separator = separator }

  /// Nothing but separators.
  var isEmpty: Bool { cells.allSatisfy(\.content.isEmpty) }

  /// Takes the row's next line; false when the row goes on behind it.
  ///
  /// - Parameter end: what ended the line, which is part of a cell that goes on.
  mutating func read(_ line: Bytes, end: [UInt8]) throws(RecordError) -> Bool {
    var rest = line
    guard isOpen ? try readQuoted(&rest) : try readCell(&rest) else { return try goOn(end) }
    // What is left begins with a separator, and behind each stands a cell, be it an empty one.
    while !rest.isEmpty {
      rest = rest.dropFirst()
      guard try readCell(&rest) else { return try goOn(end) }
    }
    return true
  }

  private mutating func goOn(_ end: [UInt8]) throws(RecordError) -> Bool {
    content += end
    guard content.count <= Limits.lineBytes else { throw .unclosed }
    return false
  }

  private mutating func readCell(_ rest: inout Bytes) throws(RecordError) -> Bool {
    let text = rest.drop { $0 == Self.space }
    if text.first == Self.quote {
      isOpen = true
      content = []
      rest = text.dropFirst()
      return try readQuoted(&rest)
    }
    let end = rest.firstPlace(of: separator) ?? rest.endIndex
    cells.append(Cell(content: rest[..<end]))
    rest = rest[end...]
    return true
  }

  /// Reads behind an opening quotation mark; false when the closing one does not come.
  private mutating func readQuoted(_ rest: inout Bytes) throws(RecordError) -> Bool {
    while let mark = rest.firstPlace(of: Self.quote) {
      content += rest[..<mark]
      rest = rest[(mark + 1)...]
      if rest.first == Self.quote {
        content.append(Self.quote)
        rest = rest.dropFirst()
        continue
      }
      rest = rest.drop { $0 == Self.space }
      guard rest.isEmpty || rest.first == separator else {
        throw RecordError(
          "unexpected text after a cell's closing quotation mark; write a quotation mark "
            + "inside a cell as two quotation marks")
      }
      cells.append(Cell(content: content[...], isQuoted: true))
      isOpen = false
      return true
    }
    content += rest
    rest = []
    return false
  }
}
