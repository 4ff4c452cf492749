internal import LineOutput

/// Aligned columns for people. Control characters in cells are escaped.
struct Table {
  enum Alignment { case left, right }

  private let alignments: [Alignment]
  private var rows: [[String]]

  /// - Precondition: as many alignments as headings, and as many cells in each row.
  init(_ columns: [(heading: String, alignment: Alignment)]) {
    alignments = columns.map(\.alignment)
    rows = [columns.map(\.heading)]
  }

  mutating func add(_ cells: [String]) {
    precondition(
      cells.count == alignments.count, "Table: \(cells.count) cells, \(alignments.count) columns")
    rows.append(cells.map { ControlCharacters.escape($0) })
  }

  /// The heading and the rows, without line ends. Widths count scalars: keys are printed escaped,
  /// so nearly all of them are one column wide. On a terminal the last column goes on in the next
  /// line, or is cut where it is one word.
  var lines: [String] {
    // A full line would lose its last letter to whoever then clears the rest of it.
    lines(width: Terminal.columns(of: .output).map { $0 - 1 })
  }

  func lines(width: Int?) -> [String] {
    var table = self
    if let width { table.fit(width) }
    return table.wholeLines
  }

  private mutating func fit(_ width: Int) {
    let last = alignments.count - 1
    let others = (0..<last).reduce(0) { sum, column in
      sum + 2 + (rows.map { $0[column].unicodeScalars.count }.max() ?? 0)
    }
    let room = width - others
    guard room >= 4 else { return }
    rows = rows.flatMap { row in
      Self.fold(row[last], room).enumerated().map { number, part in
        (number == 0 ? Array(row[..<last]) : Array(repeating: "", count: last)) + [part]
      }
    }
  }

  /// The text in parts of at most `room` columns, broken at spaces.
  private static func fold(_ text: String, _ room: Int) -> [String] {
    var parts: [String] = []
    for word in text.split(separator: " ", omittingEmptySubsequences: false) {
      if let part = parts.last, part.count + 1 + word.count <= room {
        parts[parts.count - 1] = "\(part) \(word)"
      } else {
        parts.append(word.count > room ? word.prefix(room - 1) + "…" : String(word))
      }
    }
    return parts
  }

  private var wholeLines: [String] {
    let widths = alignments.indices.map { column in
      rows.map { $0[column].unicodeScalars.count }.max() ?? 0
    }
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
