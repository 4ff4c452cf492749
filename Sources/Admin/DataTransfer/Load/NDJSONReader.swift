internal import BinaryCodec
internal import JSONText

/// Parses one JSON object per line with the fields `key` and `value`, or `key_b64` and `value_b64`
/// for binary data, and `lease` from an export. Other fields are ignored.
struct NDJSONReader: RecordReader {
  let unfinishedRecordLines = 0
  /// Whether the user specified this format. If not, records that look like Consul's are rejected
  /// as ambiguous.
  private let isDeclared: Bool
  private(set) var warning: String?
  private(set) var isLeased = false

  init(isDeclared: Bool) { self.isDeclared = isDeclared }

  mutating func read(
    _ line: Bytes, end: LineReader.LineEnding
  ) throws(RecordParseError) -> (key: Bytes, value: Bytes)? {
    var scanner = JSONScanner(line)
    var key: Bytes?
    var value: Bytes?
    var hasFlags = false
    isLeased = false
    do throws(JSONError) {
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
        case "lease":
          isLeased = (UInt64(String(decoding: try scanner.skipValue(), as: UTF8.self)) ?? 0) != 0
        default:
          hasFlags = hasFlags || name == "flags" || name == "Flags"
          try scanner.skipValue()
        }
      }
      try scanner.finish()
    } catch {
      throw RecordParseError(error.description + Self.hint(line, error))
    }
    // Detect Consul records, whose values would need base64 decoding. Empty values are exempt,
    // because decoding would not change them.
    if hasFlags, value?.isEmpty != true, ConsulRecord.matches(line) {
      guard isDeclared, key != nil else { throw RecordParseError(ConsulRecord.ambiguity) }
      warning =
        "the record looks like Consul's, but its value is not decoded from base64; to "
        + "decode it, repeat the load with --format consul"
    }
    guard let key else { throw RecordParseError(#"missing field "key""#) }
    guard !key.isEmpty else { throw .emptyKey }
    guard let value else { throw RecordParseError(#"missing field "value""#) }
    return (key, value)
  }

  /// Reads a string, or the literal text of a number.
  private static func key(_ scanner: inout JSONScanner) throws(JSONError) -> Bytes {
    try scanner.peek() == .number ? try scanner.skipValue() : try scanner.readBytes()
  }

  /// Reads a string. Any other non-null value is kept as its literal JSON text.
  private static func value(_ scanner: inout JSONScanner) throws(JSONError) -> Bytes {
    switch try scanner.peek() {
    case .string: return try scanner.readBytes()
    case .number, .flag, .object, .array: return try scanner.skipValue()
    case .null:
      throw .expected(
        #"a value instead of null (use "" for an empty value, or remove the line)"#,
        at: scanner.offset)
    }
  }

  /// Returns a hint for converting JSON that does not have one record per line.
  private static func hint(_ line: Bytes, _ error: JSONError) -> String {
    let first = line.first { $0 > UInt8(ascii: " ") }
    if first == UInt8(ascii: "[") {
      return "; for a Consul export, pass --format consul; to convert any other JSON array to "
        + "NDJSON, run jq -c '.[]' FILE"
    }
    guard first == UInt8(ascii: "{"), error == .truncated else { return "" }
    return "; to put each object on one line, run jq -c . FILE"
  }
}
