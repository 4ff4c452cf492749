internal import AdminSupport
internal import BinaryCodec

/// Parses lines with a key, a tab and a value that extends to the end of the line. Both use the
/// escapes that `kvctl ls --values` prints.
struct TSVReader: RecordReader {
  /// How certain it is that the input is TSV rather than tab-separated CSV.
  enum FormatConfidence: Equatable {
    /// The user specified TSV, so quotation marks and carriage returns are literal.
    case declared
    /// The format was not specified, but the input does not parse as CSV.
    case likely
    /// The input may be CSV, so lines that look CSV-quoted are rejected.
    case none
  }

  private static let tab = UInt8(ascii: "\t")
  private static let backslash = UInt8(ascii: "\\")
  private static let quote = UInt8(ascii: "\"")

  let unfinishedRecordLines = 0
  private let confidence: FormatConfidence
  private var skipsHeader: Bool
  /// Whether to treat an unclosed quotation mark as a sign that the input is CSV with a multiline
  /// cell. True only if the input can be rewound and parsed again as CSV.
  private let allowsMultilineCells: Bool
  /// Whether the encoding, a header or a line ending shows that kvctl did not write the input.
  private var isForeign: Bool
  private(set) var header: [Bytes]?

  init(_ confidence: FormatConfidence, hasHeader: Bool, allowsMultilineCells: Bool, isForeign: Bool)
  {
    self.isForeign = isForeign || hasHeader
    self.confidence = confidence
    self.allowsMultilineCells = allowsMultilineCells
    skipsHeader = hasHeader
  }

  mutating func read(
    _ line: Bytes, end: LineReader.LineEnding
  ) throws(RecordParseError) -> (key: Bytes, value: Bytes)? {
    isForeign = isForeign || end == .crlf || end == .carriageReturn
    guard !skipsHeader else {
      header = Array(line.split(separator: Self.tab, maxSplits: 2).prefix(2))
      skipsHeader = false
      return nil
    }
    guard let tab = line.indexOfByte(of: Self.tab) else {
      throw RecordParseError(
        "no tab between key and value in \"\(EscapedText.string(line.prefix(40)))\""
          + Self.hint(line))
    }
    guard confidence == .declared || line.indexOfByte(of: UInt8(ascii: "\r")) == nil else {
      throw RecordParseError(
        "the line contains a carriage return: write \\r if it belongs to the value")
    }
    if confidence == .none, looksLikeCSV(key: line[..<tab], value: line[(tab + 1)...], end: end) {
      throw RecordParseError(
        "the quotation marks of \(EscapedText.string(line.prefix(60))) may be CSV quoting: pass "
          + "--format csv if so, or --format tsv if they belong to the text")
    }
    guard tab > line.startIndex else { throw .emptyKey }
    if confidence != .declared {
      try checkIsUnambiguous(key: line[..<tab], value: line[(tab + 1)...])
    }
    do throws(EscapedText.InvalidEscapeError) {
      return (try EscapedText.parse(line[..<tab]), try EscapedText.parse(line[(tab + 1)...]))
    } catch {
      throw RecordParseError(
        "unknown escape at byte \(error.at) of the field: write \\\\ for a backslash, or pass "
          + "--format csv if a spreadsheet wrote the file")
    }
  }

  /// Throws if the line means different things as TSV and as a spreadsheet export without escapes.
  private func checkIsUnambiguous(key: Bytes, value: Bytes) throws(RecordParseError) {
    guard value.indexOfByte(of: Self.tab) == nil else {
      throw RecordParseError(
        "the line has more than one tab: pass --format tsv if the others belong to the value, or "
          + "--format csv if they separate columns")
    }
    for field in [key, value] {
      guard let index = field.indexOfByte(of: Self.backslash),
        isForeign || Self.isWindowsName(before: field[..<index], after: field[(index + 1)...])
      else { continue }
      throw RecordParseError(
        "the backslash at byte \(index - key.startIndex + 1) may be text, as in C:\\temp, or start "
          + "an escape, such as \\t for a tab: pass --format csv to load the file as shown, or "
          + "--format tsv to decode escapes")
    }
  }

  /// Whether a field's first backslash is that of `C:\temp`, `\\server`, `.\run`, `%HOME%\new` or
  /// `CORP\tom`. In kvctl's own output, each of those backslashes is doubled.
  private static func isWindowsName(before: Bytes, after: Bytes) -> Bool {
    func isName(_ byte: UInt8) -> Bool {
      (0x61...0x7a).contains(byte | 0x20) || "0123456789.-_$".utf8.contains(byte)
    }
    guard after.first != backslash else {
      let host = after.dropFirst().prefix(while: isName)
      let path = after[host.endIndex...]
      guard !host.isEmpty, before.last.map(isName) != true else { return false }
      return path.isEmpty
        ? before.isEmpty : path.first == backslash && path.dropFirst().first != backslash
    }
    // In YAML, `a:` and an escaped line break are followed by indentation or a list item.
    guard !" -".utf8.contains(after.dropFirst().first ?? 0) else { return false }
    let name = before.dropLast().reversed().prefix(while: isName)
    switch before.last {
    case UInt8(ascii: ":"): return name.count == 1
    case UInt8(ascii: "%"): return before.dropLast(name.count + 1).last == UInt8(ascii: "%")
    case UInt8(ascii: "."): return name.allSatisfy { $0 == UInt8(ascii: ".") }
    default: return before.count > 2 && after.count > 1 && before.allSatisfy { 0x41...0x5a ~= $0 }
    }
  }

  private static func hint(_ line: Bytes) -> String {
    if line.first == UInt8(ascii: "[") || ConsulRecord.matches(line) {
      return "; for a Consul export, use --format consul"
    }
    if line.first == UInt8(ascii: "{") { return "; for JSON input, use --format ndjson" }
    let isTable = line.contains { $0 == UInt8(ascii: ",") || $0 == UInt8(ascii: ";") }
    return isTable ? "; for CSV input, use --format csv" : ""
  }

  /// Returns whether the line appears to use CSV quoting. It does if the key is quoted, or if the
  /// value is quoted and contains a character that CSV writers put in quotes.
  private func looksLikeCSV(key: Bytes, value: Bytes, end: LineReader.LineEnding) -> Bool {
    if Self.isQuotedCell(key) { return true }
    guard value.first == Self.quote else { return false }
    guard Self.isQuotedCell(value) else {
      return allowsMultilineCells && value.dropFirst().indexOfByte(of: Self.quote) == nil
    }
    let content = value.dropFirst().dropLast()
    // Excel also quotes cells that contain a comma. A comma therefore counts too, but only if the
    // line ends with CRLF, as Excel's lines do.
    return content.indexOfByte(of: Self.quote) != nil || content.indexOfByte(of: Self.tab) != nil
      || end == .crlf && content.indexOfByte(of: UInt8(ascii: ",")) != nil
  }

  /// Whether `field` is enclosed in quotation marks and all inner quotation marks are doubled.
  private static func isQuotedCell(_ field: Bytes) -> Bool {
    guard field.count >= 2, field.first == quote, field.last == quote else { return false }
    var isUnpaired = false
    for byte in field.dropFirst().dropLast() {
      if byte == quote { isUnpaired.toggle() } else if isUnpaired { return false }
    }
    return !isUnpaired
  }
}
