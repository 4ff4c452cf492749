internal import BinaryCodec

/// The character that separates CSV cells.
package struct CSVSeparator: Equatable, Sendable {
  let byte: UInt8
  /// Whether every separator is followed by a space, which is then not part of the cell.
  private(set) var isPadded = false

  static let comma = CSVSeparator(byte: UInt8(ascii: ","))
  static let tab = CSVSeparator(byte: UInt8(ascii: "\t"))
  /// The separators that spreadsheets use, depending on locale and format.
  private static let common = [comma, CSVSeparator(byte: UInt8(ascii: ";")), tab]

  init(byte: UInt8) { self.byte = byte }

  /// Parses a single character or the word `tab`.
  package init?(argument: String) {
    if argument == "tab" || argument == "\\t" {
      self = .tab
      return
    }
    let bytes = Array(argument.utf8)
    guard bytes.count == 1, bytes[0] >= 0x20 || bytes[0] == 0x09, bytes[0] != UInt8(ascii: "\"")
    else { return nil }
    self.init(byte: bytes[0])
  }

  /// The separator as shown in messages.
  var name: String { self == .tab ? "tab" : "'\(Character(Unicode.Scalar(byte)))'" }

  /// Returns the separator from Excel's optional first line, such as `sep=;`.
  static func announced(by start: Bytes) -> CSVSeparator? {
    guard start.starts(with: "sep=".utf8), start.count > 5 else { return nil }
    let (named, end) = (start[start.startIndex + 4], start[start.startIndex + 5])
    return end == UInt8(ascii: "\n") || end == UInt8(ascii: "\r")
      ? CSVSeparator(byte: named) : nil
  }

  /// Returns the common separators that fit the input. A separator fits if it splits all rows in
  /// `start` into the same number of cells, and that number is at least two.
  ///
  /// - Parameter start: A prefix of the input, which may end mid-row.
  static func candidates(_ start: Bytes) -> [CSVSeparator] {
    common.compactMap { separator in
      let rows = separator.rows(start)
      guard let width = rows.first?.count, width > 1, rows.allSatisfy({ $0.count == width }) else {
        return nil
      }
      return separator.padded(as: rows)
    }
  }

  /// Returns a copy with `isPadded` detected from the first rows.
  func padded(in start: Bytes) -> CSVSeparator { padded(as: rows(start)) }

  private func padded(as rows: [[CSVRow.Cell]]) -> CSVSeparator {
    var padded = self
    padded.isPadded =
      self != .tab && rows.first?.dropFirst().contains { !$0.isQuoted } == true
      && rows.allSatisfy { row in
        row.dropFirst().allSatisfy { $0.isQuoted || $0.content.first == UInt8(ascii: " ") }
      }
    return padded
  }

  /// Returns the complete rows in `start`, or no rows if they do not parse with this separator.
  private func rows(_ start: Bytes) -> [[CSVRow.Cell]] {
    let lines = start.split(
      separator: UInt8(ascii: "\n"), maxSplits: Limits.separatorSampleRows,
      omittingEmptySubsequences: false)
    var rows: [[CSVRow.Cell]] = []
    var row = CSVRow(separator: byte)
    // Skip the last line, which may be truncated, unless it is the only one.
    for line in lines.count > 1 ? lines.dropLast() : lines[...] {
      let text = line.last == UInt8(ascii: "\r") ? line.dropLast() : line
      guard let isComplete = try? row.read(text, end: [UInt8(ascii: "\n")]) else { return [] }
      guard isComplete else { continue }
      if !row.isEmpty { rows.append(row.cells) }
      row = CSVRow(separator: byte)
    }
    return rows
  }
}
