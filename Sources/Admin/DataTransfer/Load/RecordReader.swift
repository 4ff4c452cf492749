internal import AdminSupport
internal import BinaryCodec

/// Parses the lines of one input format into key-value records.
protocol RecordReader {
  /// Returns the record that ends on this line, if any.
  ///
  /// - Parameter end: The line ending, which is part of the content if the record continues.
  mutating func read(
    _ line: Bytes, end: LineReader.LineEnding
  ) throws(RecordParseError) -> (key: Bytes, value: Bytes)?

  /// The number of lines read so far that belong to a record that has not ended yet.
  var unfinishedRecordLines: Int { get }

  /// The key and value cells of the header row that was skipped, if any.
  var header: [Bytes]? { get }

  /// Whether the last record was attached to a lease when it was exported.
  var isLeased: Bool { get }

  /// A warning for the user about the records read so far.
  var warning: String? { get }

  /// Called at the end of the input. Throws if the input is truncated.
  func finish() throws(RecordParseError)
}

extension RecordReader {
  var header: [Bytes]? { nil }
  var isLeased: Bool { false }
  var warning: String? { nil }

  func finish() throws(RecordParseError) {}
}

/// The input could not be parsed as a record.
struct RecordParseError: Error, Equatable {
  /// The cause, including a remedy if that is not obvious.
  let reason: String

  init(_ reason: String) { self.reason = reason }

  static let emptyKey = RecordParseError("the key is empty")
  static let unclosed = RecordParseError("a cell's closing quotation mark is missing")

  /// Returns an error that quotes the invalid UTF-8 and shows how it decodes in the Windows Western
  /// encoding.
  static func invalidUTF8(_ line: Bytes) -> RecordParseError {
    var parser = Unicode.UTF8.ForwardParser()
    var input = line.makeIterator()
    var validLength = 0
    while case .valid(let scalar) = parser.parseScalar(from: &input) { validLength += scalar.count }
    let shown = line.dropFirst(max(0, validLength - 20)).prefix(40)
    let asWestern = TextDecoder(.windows1252).flatMap { try? $0.decode(Array(shown)) }
    let reading = asWestern.map { " decodes it as \"\(EscapedText.string($0[...]))\"" } ?? ""
    return RecordParseError(
      "\"\(EscapedText.string(shown))\" is not UTF-8: fix the line, or specify the file's "
        + "encoding; --encoding \(TextEncoding.windows1252.name)\(reading), --encoding bytes loads "
        + "it unconverted")
  }
}
