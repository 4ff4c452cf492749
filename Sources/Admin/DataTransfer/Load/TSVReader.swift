internal import AdminSupport
internal import BinaryCodec

/// On each line the key, a tab, and the value, which is everything behind it; both with the escapes
/// of `ByteEscaping`, as `kvctl ls --values` prints them.
struct TSVReader: RecordReader {
  /// How much is taken for granted.
  enum Trust: Equatable {
    /// The caller said that it is TSV: quotation marks and carriage returns belong to the text.
    case declared
    /// Nobody said so, but no table of a spreadsheet fits.
    case likely
    /// A spreadsheet may have written it: what it would have set in quotation marks is refused.
    case none
  }

  private static let tab = UInt8(ascii: "\t")
  private static let quote = UInt8(ascii: "\"")

  let openLines = 0
  private let trust: Trust
  private var skipsHeader: Bool
  /// Whether a value may have its closing mark on a later line: only asked where everything can be
  /// read a second time, as a table.
  private let mayGoOn: Bool

  init(_ trust: Trust, hasHeader: Bool = false, mayGoOn: Bool = false) {
    self.trust = trust
    self.mayGoOn = mayGoOn
    skipsHeader = hasHeader
  }

  mutating func read(
    _ line: Bytes, end: LineReader.End
  ) throws(RecordError) -> (key: Bytes, value: Bytes)? {
    guard !skipsHeader else {
      skipsHeader = false
      return nil
    }
    guard let tab = line.firstPlace(of: Self.tab) else {
      throw RecordError(
        "no tab between key and value in \"\(EscapedText.string(line.prefix(40)))\""
          + Self.advice(line))
    }
    guard trust == .declared || line.firstPlace(of: UInt8(ascii: "\r")) == nil else {
      throw RecordError(
        "the line contains a carriage return: write \\r if it belongs to the value")
    }
    if trust == .none, isCells(key: line[..<tab], value: line[(tab + 1)...], end: end) {
      throw RecordError(
        "the quotation marks of \(EscapedText.string(line.prefix(60))) may be CSV quoting: pass "
          + "--format csv if so, or --format tsv if they belong to the text")
    }
    guard tab > line.startIndex else { throw .emptyKey }
    do throws(EscapedText.Fault) {
      return (try EscapedText.parse(line[..<tab]), try EscapedText.parse(line[(tab + 1)...]))
    } catch {
      throw RecordError(
        "unknown escape at byte \(error.at) of the field: write \\\\ for a backslash, or pass "
          + "--format csv if a spreadsheet wrote the file")
    }
  }

  private static func advice(_ line: Bytes) -> String {
    if line.first == UInt8(ascii: "[") || ConsulRecord.matches(line) {
      return "; for a Consul export, use --format consul"
    }
    if line.first == UInt8(ascii: "{") { return "; for JSON input, use --format ndjson" }
    let isTable = line.contains { $0 == UInt8(ascii: ",") || $0 == UInt8(ascii: ";") }
    return isTable ? "; for CSV input, use --format csv" : ""
  }

  /// Whether a spreadsheet would have written the line so: a key in quotation marks, or a value
  /// that needs them.
  private func isCells(key: Bytes, value: Bytes, end: LineReader.End) -> Bool {
    if Self.isCell(key) { return true }
    guard value.first == Self.quote else { return false }
    guard Self.isCell(value) else {
      return mayGoOn && value.dropFirst().firstPlace(of: Self.quote) == nil
    }
    let content = value.dropFirst().dropLast()
    // Excel sets marks around a comma too, and ends its lines as Windows does.
    return content.firstPlace(of: Self.quote) != nil || content.firstPlace(of: Self.tab) != nil
      || end == .returnAndFeed && content.firstPlace(of: UInt8(ascii: ",")) != nil
  }

  /// Whether `field` stands in quotation marks, and has each one between them twice.
  private static func isCell(_ field: Bytes) -> Bool {
    guard field.count >= 2, field.first == quote, field.last == quote else { return false }
    return field.dropFirst().dropLast().split(omittingEmptySubsequences: false) { $0 != quote }
      .allSatisfy { $0.count % 2 == 0 }
  }
}
