internal import BinaryCodec

/// The character between the cells of a table.
package struct TableSeparator: Equatable, Sendable {
  let byte: UInt8
  /// Whether a space follows it everywhere, which is none of the cells' then.
  private(set) var isPadded = false

  static let comma = TableSeparator(byte: UInt8(ascii: ","))
  static let tab = TableSeparator(byte: UInt8(ascii: "\t"))
  /// What spreadsheets write, by country and format.
  private static let usual = [comma, TableSeparator(byte: UInt8(ascii: ";")), tab]

  init(byte: UInt8) { self.byte = byte }

  /// One character, or `tab`.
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

  /// As it stands in a message.
  var name: String { self == .tab ? "tab" : "'\(Character(Unicode.Scalar(byte)))'" }

  /// The separator that a first line `sep=;` names, which is meant for Excel.
  static func announced(by start: Bytes) -> TableSeparator? {
    guard start.starts(with: "sep=".utf8), start.count > 5 else { return nil }
    let (named, end) = (start[start.startIndex + 4], start[start.startIndex + 5])
    return end == UInt8(ascii: "\n") || end == UInt8(ascii: "\r")
      ? TableSeparator(byte: named) : nil
  }

  /// Those that cut each of the first rows into the same number of cells, more than one.
  ///
  /// - Parameter start: the start of the table, which may end anywhere.
  static func possible(_ start: Bytes) -> [TableSeparator] {
    usual.compactMap { separator in
      let rows = separator.rows(start)
      guard let width = rows.first?.count, width > 1, rows.allSatisfy({ $0.count == width }) else {
        return nil
      }
      return separator.padded(as: rows)
    }
  }

  /// This one, padded if it is so in the first rows.
  func padded(in start: Bytes) -> TableSeparator { padded(as: rows(start)) }

  private func padded(as rows: [[TableRow.Cell]]) -> TableSeparator {
    var padded = self
    padded.isPadded =
      self != .tab && !rows.isEmpty
      && rows.allSatisfy { row in
        row.dropFirst().allSatisfy { $0.isQuoted || $0.content.first == UInt8(ascii: " ") }
          && row.dropFirst().contains { !$0.isQuoted }
      }
    return padded
  }

  /// The rows that `start` surely holds to their end; none when it cuts quoted cells apart.
  private func rows(_ start: Bytes) -> [[TableRow.Cell]] {
    let lines = start.split(
      separator: UInt8(ascii: "\n"), maxSplits: Limits.rowsOfPreview,
      omittingEmptySubsequences: false)
    var rows: [[TableRow.Cell]] = []
    var row = TableRow(separator: byte)
    // The last may be cut off, unless it is the only one.
    for line in lines.count > 1 ? lines.dropLast() : lines[...] {
      let text = line.last == UInt8(ascii: "\r") ? line.dropLast() : line
      guard let isWhole = try? row.read(text, end: [UInt8(ascii: "\n")]) else { return [] }
      guard isWhole else { continue }
      if !row.isEmpty { rows.append(row.cells) }
      row = TableRow(separator: byte)
    }
    return rows
  }
}
