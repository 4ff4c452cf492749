internal import AdminSupport
internal import BinaryCodec

/// Makes records of lines, one format each.
protocol RecordReader {
  /// The record that ends with this line; nil when none does.
  ///
  /// - Parameter end: what ended the line, which is content where a record goes on behind it.
  mutating func read(
    _ line: Bytes, end: LineReader.End
  ) throws(RecordError) -> (key: Bytes, value: Bytes)?

  /// Lines read so far of a record whose end is still to come.
  var openLines: Int { get }

  /// What the user should know about the records read so far.
  var warning: String? { get }

  /// Throws if the input must not end here.
  func finish() throws(RecordError)
}

extension RecordReader {
  var warning: String? { nil }

  func finish() throws(RecordError) {}
}

/// Why a line is no record.
struct RecordError: Error, Equatable {
  /// Says what to do, where the line alone does not.
  let reason: String

  init(_ reason: String) { self.reason = reason }

  static let emptyKey = RecordError("the key is empty")
  static let unclosed = RecordError("a cell's closing quotation mark is missing")

  /// Shows where the text ceases to be UTF-8, and how that would read if Windows had saved it.
  static func notUnicode(_ line: Bytes) -> RecordError {
    var parser = Unicode.UTF8.ForwardParser()
    var input = line.makeIterator()
    var sound = 0
    while case .valid(let letter) = parser.parseScalar(from: &input) { sound += letter.count }
    let shown = line.dropFirst(max(0, sound - 20)).prefix(40)
    let asWestern = TextDecoder(.western).flatMap { try? $0.decode(Array(shown)) }
    let reading = asWestern.map { " decodes it as \"\(EscapedText.string($0[...]))\"" } ?? ""
    return RecordError(
      "\"\(EscapedText.string(shown))\" is not UTF-8: fix the line, or specify the file's "
        + "encoding; --encoding \(TextEncoding.western.name)\(reading), --encoding bytes loads "
        + "it unconverted")
  }
}
