/// How `load` reads its input.
package enum RecordFormat: String, CaseIterable, Sendable {
  /// `TSVReader`.
  case tsv
  /// `TableReader`.
  case csv
  /// `NDJSONReader`.
  case ndjson
  /// `ConsulReader`.
  case consul

  /// By the ending of the file's name; nil when that does not say for sure: spreadsheets, too, save
  /// files that end in `.tsv` and `.txt`.
  init?(fileName: String) {
    let name = fileName.lowercased()
    if [".ndjson", ".jsonl", ".json"].contains(where: name.hasSuffix) {
      self = .ndjson
    } else if name.hasSuffix(".csv") {
      self = .csv
    } else {
      return nil
    }
  }
}

/// What the caller says of an input. Nil: its name and its content decide, and what they leave open
/// is refused.
package struct RecordOptions: Sendable {
  var format: RecordFormat?
  /// Between the cells of a table.
  var separator: TableSeparator?
  /// Whether the first row names the columns.
  var hasHeader: Bool?
  /// Whether an input without `format` is JSON, whatever its name.
  var expectsJSON: Bool

  package init(
    format: RecordFormat? = nil, separator: TableSeparator? = nil, hasHeader: Bool? = nil,
    expectsJSON: Bool = false
  ) {
    self.format = format
    self.separator = separator
    self.hasHeader = hasHeader
    self.expectsJSON = expectsJSON
  }
}
