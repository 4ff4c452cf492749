internal import BinaryCodec
internal import JSONText

/// An object on each line, with the members `key` and `value`, or `key_b64` and `value_b64` for
/// bytes that are no text. Other members are passed over.
struct NDJSONReader: RecordReader {
  let openLines = 0
  /// Whether the user chose this format, which settles what a record like Consul's means.
  private let isDeclared: Bool
  private(set) var warning: String?

  init(isDeclared: Bool) { self.isDeclared = isDeclared }

  mutating func read(
    _ line: Bytes, end: LineReader.End
  ) throws(RecordError) -> (key: Bytes, value: Bytes)? {
    var scanner = JSONScanner(line)
    var key: Bytes?
    var value: Bytes?
    var hasFlags = false
    do throws(JSONFault) {
      try scanner.beginObject()
      while let name = try scanner.nextMember() {
        let start = scanner.offset
        switch name {
        case "key":
          guard key == nil else { throw .expected("only one key", at: start) }
          key = try Self.key(&scanner)
        case "key_b64":
          guard key == nil else { throw .expected("only one key", at: start) }
          key = try scanner.readBase64()
        case "value":
          guard value == nil else { throw .expected("only one value", at: start) }
          value = try Self.value(&scanner)
        case "value_b64":
          guard value == nil else { throw .expected("only one value", at: start) }
          value = try scanner.readBase64()
        default:
          hasFlags = hasFlags || name == "flags" || name == "Flags"
          try scanner.skipValue()
        }
      }
      try scanner.finish()
    } catch {
      throw RecordError(error.description + Self.advice(line, error))
    }
    // An empty value is the same in both formats.
    if hasFlags, value?.isEmpty != true, ConsulRecord.matches(line) {
      guard isDeclared, key != nil else { throw RecordError(ConsulRecord.ambiguity) }
      warning =
        "the record looks like Consul's, but its value is not decoded from base64; to "
        + "decode it, repeat the load with --format consul"
    }
    guard let key else { throw RecordError(#"missing field "key""#) }
    guard !key.isEmpty else { throw .emptyKey }
    guard let value else { throw RecordError(#"missing field "value""#) }
    return (key, value)
  }

  /// A text, or a number as it is written.
  private static func key(_ scanner: inout JSONScanner) throws(JSONFault) -> Bytes {
    try scanner.peek() == .number ? try scanner.skipValue() : try scanner.readBytes()
  }

  /// A text; anything else as it is written, so that whoever parses the value gets the same back.
  private static func value(_ scanner: inout JSONScanner) throws(JSONFault) -> Bytes {
    switch try scanner.peek() {
    case .string: return try scanner.readBytes()
    case .number, .flag, .object, .array: return try scanner.skipValue()
    case .null:
      throw .expected(
        #"a value instead of null (use "" for an empty value, or remove the line)"#,
        at: scanner.offset)
    }
  }

  /// What to do about a document that does not have one record on each line.
  private static func advice(_ line: Bytes, _ fault: JSONFault) -> String {
    let first = line.first { $0 > UInt8(ascii: " ") }
    if first == UInt8(ascii: "[") {
      return "; for a Consul export, pass --format consul; to convert any other JSON array to "
        + "NDJSON, run jq -c '.[]' FILE"
    }
    guard first == UInt8(ascii: "{"), fault == .truncated else { return "" }
    return "; to put each object on one line, run jq -c . FILE"
  }
}
