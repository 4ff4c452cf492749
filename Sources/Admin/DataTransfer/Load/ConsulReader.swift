internal import AdminSupport
internal import BinaryCodec

/// Reads `ConsulRecord`s from JSON arrays or from a sequence of objects, in any layout. It holds
/// one record at a time, so an export can have any size.
struct ConsulReader: RecordReader {
  /// The parser's position relative to the JSON array that encloses the records.
  private enum ParserState { case outside, afterOpening, afterRecord, afterComma }

  let unfinishedRecordLines = 0
  private(set) var warning: String?
  private var position = ParserState.outside
  private var object: [UInt8] = []
  private var depth = 0
  private var isInString = false
  private var isEscaped = false
  private var scope: [String]?

  /// - Parameter chunk: the next bytes of input. It may contain `}` only as its last byte, so that
  ///   at most one record ends in it.
  mutating func read(
    _ chunk: Bytes, end: LineReader.LineEnding
  ) throws(RecordParseError) -> (key: Bytes, value: Bytes)? {
    var rest = chunk
    while object.isEmpty, let byte = rest.first, try !beginsRecord(byte) { rest.removeFirst() }
    guard !rest.isEmpty else { return nil }
    for byte in rest { trackNesting(byte) }
    object += rest
    guard object.count <= Limits.lineBytes else {
      throw RecordParseError(
        "a record is longer than \(Limits.lineBytes) bytes; check that this is the right file")
    }
    guard depth == 0 else { return nil }
    let record = try ConsulRecord(object[...])
    object = []
    if position != .outside { position = .afterRecord }
    guard record.scope == scope ?? record.scope else {
      throw RecordParseError(
        "the records belong to several Consul namespaces or partitions, whose keys could overwrite "
          + "each other; export and load each one separately")
    }
    scope = record.scope
    if warning == nil, let flags = record.flags, flags != 0 {
      warning =
        "\(WriteBatch.KeyWrite.quoted(record.key)) has the Consul flags \(flags); Quoin has no "
        + "flags, so those of all keys are dropped"
    }
    return (record.key, record.value)
  }

  func finish() throws(RecordParseError) {
    guard object.isEmpty, position == .outside else {
      throw RecordParseError("the Consul export is truncated; export it again")
    }
  }

  /// Consumes a byte between records and returns whether it starts a record.
  private mutating func beginsRecord(_ byte: UInt8) throws(RecordParseError) -> Bool {
    switch (Unicode.Scalar(byte), position) {
    case (" ", _), ("\t", _), ("\r", _), ("\n", _): break
    case ("{", .outside), ("{", .afterOpening), ("{", .afterComma): return true
    case ("[", .outside): position = .afterOpening
    case (",", .afterRecord): position = .afterComma
    case ("]", .afterOpening), ("]", .afterRecord): position = .outside
    default:
      throw RecordParseError(
        "unexpected '\(EscapedText.string([byte] as Bytes))' between records; a Consul export is a "
          + "JSON array of objects")
    }
    return false
  }

  private mutating func trackNesting(_ byte: UInt8) {
    if isEscaped {
      isEscaped = false
    } else if byte == UInt8(ascii: "\"") {
      isInString.toggle()
    } else if isInString {
      isEscaped = byte == UInt8(ascii: "\\")
    } else if byte == UInt8(ascii: "{") {
      depth += 1
    } else if byte == UInt8(ascii: "}") {
      depth -= 1
    }
  }
}
