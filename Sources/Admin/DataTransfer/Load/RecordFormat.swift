/// The input formats of `kvctl load`.
package enum RecordFormat: String, CaseIterable, Sendable {
  case tsv
  case csv
  case ndjson
  case consul

  /// Infers the format from the file extension, or returns nil. It returns nil even for `.tsv` and
  /// `.txt`: spreadsheets write such files with CSV quoting, so the format must be detected from
  /// the content.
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

/// The user's description of an input. Options that are nil are inferred from the file name and
/// content; ambiguous input is rejected.
package struct RecordParsingOptions: Sendable {
  var format: RecordFormat?
  /// The CSV cell separator.
  var separator: CSVSeparator?
  /// Whether the first row names the columns.
  var hasHeader: Bool?
  /// Whether to assume JSON regardless of the file name when `format` is nil.
  var expectsJSON: Bool
  /// Whether rows that look like titles, headers or totals are data.
  var loadsAllRows: Bool
  /// Whether to load keys that had a lease, which then never expire.
  var includesLeased: Bool

  package init(
    format: RecordFormat? = nil, separator: CSVSeparator? = nil, hasHeader: Bool? = nil,
    expectsJSON: Bool = false, loadsAllRows: Bool = false, includesLeased: Bool = false
  ) {
    self.format = format
    self.separator = separator
    self.hasHeader = hasHeader
    self.expectsJSON = expectsJSON
    self.loadsAllRows = loadsAllRows || hasHeader == false
    self.includesLeased = includesLeased
  }
}
