internal import BinaryCodec
internal import ClientProtocol
internal import JSONText

/// Parses the API's JSON responses. Unknown fields are skipped for compatibility with newer
/// servers. A missing required field makes the reply malformed.
enum JSONReplyParser {
  static func document<Value>(
    _ body: [UInt8], _ read: (inout JSONScanner) throws(JSONError) -> Value
  ) throws(ReplyDecodingError) -> Value {
    do {
      var scanner = JSONScanner(body)
      let value = try read(&scanner)
      try scanner.finish()
      return value
    } catch {
      throw .malformed(error.description)
    }
  }

  /// Calls `body` with the name of each member of a JSON object. `body` either consumes the value
  /// and returns true, or returns false to skip it.
  static func members(
    _ scanner: inout JSONScanner,
    _ body: (String, inout JSONScanner) throws(JSONError) -> Bool
  ) throws(JSONError) {
    try scanner.beginObject()
    while let name = try scanner.nextMember() {
      if try !body(name, &scanner) { try scanner.skipValue() }
    }
  }

  /// Parses a JSON object and returns the value of the member named `wanted`, skipping all others.
  /// Throws if that member is missing.
  static func member<Value>(
    _ wanted: String, _ scanner: inout JSONScanner,
    _ read: (inout JSONScanner) throws(JSONError) -> Value
  ) throws(JSONError) -> Value {
    var value: Value?
    try members(&scanner) { name, scanner throws(JSONError) in
      guard name == wanted else { return false }
      value = try read(&scanner)
      return true
    }
    return try required(value, wanted)
  }

  static func array<Element>(
    _ scanner: inout JSONScanner, of read: (inout JSONScanner) throws(JSONError) -> Element
  ) throws(JSONError) -> [Element] {
    var elements: [Element] = []
    try scanner.beginArray()
    while try scanner.nextElement() { elements.append(try read(&scanner)) }
    return elements
  }

  /// - Parameter other: parses any additional fields of the object, and returns false to skip one.
  static func keyValue(
    _ scanner: inout JSONScanner,
    other: (String, inout JSONScanner) throws(JSONError) -> Bool = { _, _ throws(JSONError) in false
    }
  ) throws(JSONError) -> KeyValue {
    let start = scanner.offset
    var key: Bytes?
    var value: Bytes = []
    var create: UInt64 = 0
    var mod: UInt64 = 0
    var version: UInt64 = 0
    var lease: UInt64 = 0
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "key": key = try scanner.readBytes()
      case "key_b64": key = try scanner.readBase64()
      case "value": value = try scanner.readBytes()
      case "value_b64": value = try scanner.readBase64()
      case "create_revision": create = try scanner.readUInt64()
      case "mod_revision": mod = try scanner.readUInt64()
      case "version": version = try scanner.readUInt64()
      case "lease": if try !scanner.readNull() { lease = try scanner.readUInt64() }
      default: return try other(name, &scanner)
      }
      return true
    }
    guard let key else { throw .expected("a key", at: start) }
    return KeyValue(
      key: key, value: value, createRevision: Revision(create), modRevision: Revision(mod),
      version: version, lease: lease == 0 ? nil : LeaseID(lease))
  }

  static func keyValues(_ scanner: inout JSONScanner) throws(JSONError) -> [KeyValue] {
    var items: [KeyValue] = []
    try scanner.beginArray()
    while try scanner.nextElement() { items.append(try keyValue(&scanner)) }
    return items
  }

  static func optionalKeyValue(_ scanner: inout JSONScanner) throws(JSONError) -> KeyValue? {
    try scanner.readNull() ? nil : try keyValue(&scanner)
  }
}
