internal import BinaryCodec
internal import JSONText

/// One JSON object from `consul kv export` or from Consul's `GET /v1/kv/?recurse`. The HTTP API
/// capitalizes the field names. In both formats, the value is base64-encoded.
struct ConsulRecord {
  let key: Bytes
  let value: Bytes
  /// Consul's opaque per-key `flags` number, or nil if the record has none.
  let flags: UInt64?
  /// Consul Enterprise's partition and namespace, within which a key is unique.
  let scope: [String]
  private let hasOtherFields: Bool

  static let ambiguity =
    "the record looks like Consul's, whose values are in base64: pass --format consul to decode "
    + "them, or --format ndjson to store them as they are"

  private static let fields = [
    "key", "value", "flags", "partition", "namespace", "createindex", "lockindex", "modifyindex",
    "session",
  ]

  init(_ object: Bytes) throws(RecordParseError) {
    var scanner = JSONScanner(object)
    var (key, encoded, flags) = (Bytes?.none, Bytes?.none, UInt64?.none)
    var (scope, hasOtherFields) = (["default", "default"], false)
    do throws(JSONError) {
      try scanner.beginObject()
      while let name = try scanner.nextMember()?.lowercased() {
        switch name {
        case "key":
          guard key == nil else { throw .expected("only one key", at: scanner.offset) }
          key = try scanner.readBytes()
        case "value":
          guard encoded == nil else { throw .expected("only one value", at: scanner.offset) }
          encoded = try scanner.readNull() ? [] : try scanner.readBytes()
        case "flags": flags = try scanner.readUInt64()
        case "partition": scope[0] = try scanner.readString()
        case "namespace": scope[1] = try scanner.readString()
        default:
          hasOtherFields = hasOtherFields || !Self.fields.contains(name)
          try scanner.skipValue()
        }
      }
      try scanner.finish()
    } catch {
      throw RecordParseError("\(error.description) of the record")
    }
    guard let key else { throw RecordParseError(#"missing field "key""#) }
    guard !key.isEmpty else { throw .emptyKey }
    guard let encoded else { throw RecordParseError(#"missing field "value""#) }
    guard let value = Base64.decode(encoded) else {
      throw RecordParseError(
        "the value of \(WriteBatch.KeyWrite.quoted(key)) is not base64, as in a Consul export; to "
          + "store values as they are, put each record on one line and pass --format ndjson")
    }
    self.key = key
    self.value = value[...]
    self.flags = flags
    self.scope = scope.map { $0.isEmpty ? "default" : $0 }
    self.hasOtherFields = hasOtherFields
  }

  /// Returns whether the JSON object looks like a Consul record: it has `flags`, a base64 value and
  /// no fields unknown to Consul.
  static func matches(_ object: Bytes) -> Bool {
    guard let record = try? ConsulRecord(object) else { return false }
    return record.flags != nil && !record.hasOtherFields
  }

  /// Returns whether the start of an input looks like a Consul export: an empty JSON array, or an
  /// array whose first object has only Consul's fields. `start` may be truncated anywhere after
  /// that object's `flags` field.
  static func beginsExport(_ start: Bytes) -> Bool {
    var (scanner, hasFlags) = (JSONScanner(start), false)
    do throws(JSONError) {
      try scanner.beginArray()
      guard try scanner.nextElement() else {
        try scanner.finish()
        return true
      }
      try scanner.beginObject()
      while let name = try scanner.nextMember()?.lowercased() {
        guard fields.contains(name) else { return false }
        if name == "flags" { hasFlags = try scanner.peek() == .number }
        try scanner.skipValue()
      }
      return hasFlags
    } catch {
      return hasFlags
    }
  }
}
