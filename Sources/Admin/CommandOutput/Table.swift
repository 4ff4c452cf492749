internal import ProcessSupport

/// A text table with aligned columns. Control characters in cells are escaped.
///
/// Commands choose columns that fit 80 characters with typical data. If longer cells make a table
/// wider than the terminal, it is rearranged. A pipe always gets one line per row.
package struct Table {
  package enum Alignment { case left, right }

  /// Text columns up to this width are never wrapped or moved below their row. The width is enough
  /// for an IPv4 address and port.
  private static let narrow = 21

  private var alignments: [Alignment]
  /// The first row holds the headings.
  private var rows: [[String]]

  /// - Precondition: as many alignments as headings, and as many cells in each row.
  package init(_ columns: [(heading: String, alignment: Alignment)]) {
    alignments = columns.map(\.alignment)
    rows = [columns.map(\.heading)]
  }

  package mutating func add(_ cells: [String]) {
    precondition(
      cells.count == alignments.count, "Table: \(cells.count) cells, \(alignments.count) columns")
    rows.append(cells.map { ControlCharacterEscaper.escape($0) })
  }

  /// The table without the columns that have these headings.
  package func omitting(_ headings: [String]) -> Table {
    var table = self
    for column in alignments.indices.reversed() where headings.contains(rows[0][column]) {
      table.remove(column)
    }
    return table
  }

  /// The headings and the rows, without line ends, fitted to the terminal if there is one.
  package var lines: [String] {
    // Leave the terminal's last column free: `kvctl top` erases to the end of each line, which
    // would delete a character in that column.
    lines(width: Terminal.columns(of: .output).map { $0 - 1 })
  }

  /// Fits the table to `width` in three steps: wrap the last column, move long text columns below
  /// their rows, and give long first-column cells their own line.
  package func lines(width: Int?) -> [String] {
    guard let width else { return aligned }
    var table = self
    var below = rows.map { _ in [String]() }
    while table.minWidth > width, let column = table.widestInnerTextColumn {
      let cells = table.remove(column)
      for row in cells.indices.dropFirst() where !cells[row].isEmpty {
        below[row].append("  \(cells[0]): \(cells[row])")
      }
    }
    let firstWidth = max(table.widths[0] - (table.minWidth - width), Self.narrow)
    let above = table.extractFirstCells(longerThan: firstWidth)
    let wrapped = table.wrappedRows(width)
    table.rows = wrapped.flatMap(\.self)
    var lines = table.aligned[...]
    return wrapped.indices.flatMap { row in
      defer { lines.removeFirst(wrapped[row].count) }
      return above[row] + lines.prefix(wrapped[row].count) + below[row]
    }
  }

  /// Wraps text at spaces into lines of at most `maxWidth` columns. A longer word is truncated.
  package static func fold(_ text: String, _ maxWidth: Int) -> [String] {
    var parts: [String] = []
    for word in text.split(separator: " ", omittingEmptySubsequences: false) {
      if let part = parts.last, part.count + 1 + word.count <= maxWidth {
        parts[parts.count - 1] = "\(part) \(word)"
      } else {
        parts.append(word.count > maxWidth ? word.prefix(maxWidth - 1) + "…" : String(word))
      }
    }
    return parts
  }

  /// The width of each column in Unicode scalars, which approximates the display width of escaped
  /// text.
  private var widths: [Int] {
    alignments.indices.map { column in rows.map { $0[column].unicodeScalars.count }.max() ?? 0 }
  }

  private var lastColumnOffset: Int { widths.dropLast().reduce(0) { $0 + $1 + 2 } }

  /// The table's minimum width, reached by wrapping its last column.
  private var minWidth: Int { lastColumnOffset + min(widths.last ?? 0, Self.narrow) }

  private var widestInnerTextColumn: Int? {
    let widths = widths
    return alignments.indices.dropFirst().dropLast()
      .filter { alignments[$0] == .left && widths[$0] > Self.narrow }
      .max { widths[$0] < widths[$1] }
  }

  @discardableResult
  private mutating func remove(_ column: Int) -> [String] {
    alignments.remove(at: column)
    return rows.indices.map { rows[$0].remove(at: column) }
  }

  /// Clears the first-column cells longer than `limit`, and returns each row's removed cell, if
  /// any.
  private mutating func extractFirstCells(longerThan limit: Int) -> [[String]] {
    rows.indices.map { row in
      guard rows[row][0].unicodeScalars.count > limit else { return [] }
      defer { rows[row][0] = "" }
      return [rows[row][0]]
    }
  }

  /// Wraps each row's last cell to fit `width`, and returns each row together with its continuation
  /// rows.
  private func wrappedRows(_ width: Int) -> [[[String]]] {
    let (last, maxWidth) = (alignments.count - 1, width - lastColumnOffset)
    guard maxWidth >= 4, alignments[last] == .left else { return rows.map { [$0] } }
    return rows.map { row in
      Self.fold(row[last], maxWidth).enumerated().map { number, part in
        (number == 0 ? Array(row[..<last]) : Array(repeating: "", count: last)) + [part]
      }
    }
  }

  private var aligned: [String] {
    let widths = widths
    return rows.enumerated().map { number, row in
      var line = ""
      for (column, cell) in row.enumerated() {
        let gap = String(repeating: " ", count: widths[column] - cell.unicodeScalars.count)
        if column > 0 { line += "  " }
        line += alignments[column] == .left ? cell + gap : gap + cell
      }
      while line.last == " " { line.removeLast() }
      return number == 0 ? Terminal.styled(line, .bold) : line
    }
  }
}
