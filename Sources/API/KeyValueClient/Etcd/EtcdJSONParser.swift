internal import BinaryCodec
internal import ClientProtocol
internal import JSONText

/// Parses values in etcd's JSON encoding: numbers are quoted, bytes are base64, and zero values are
/// omitted.
enum EtcdJSONParser {
  static func number(_ scanner: inout JSONScanner) throws(JSONError) -> UInt64 {
    guard try scanner.peek() == .string else { return try scanner.readUInt64() }
    let (start, text) = (scanner.offset, try scanner.readString())
    // Lease ids are signed in etcd, and a client may choose a negative one.
    guard let number = UInt64(text) ?? Int64(text).map({ UInt64(bitPattern: $0) }) else {
      throw .expected("an integer", at: start)
    }
    return number
  }

  static func bytes(_ scanner: inout JSONScanner) throws(JSONError) -> Bytes {
    try scanner.readBase64()
  }

  /// Parses an object and returns one of its numbers.
  static func number(named wanted: String, _ scanner: inout JSONScanner) throws(JSONError) -> UInt64
  {
    var found: UInt64 = 0
    try JSONReplyParser.members(&scanner) { name, scanner throws(JSONError) in
      guard name == wanted else { return false }
      found = try number(&scanner)
      return true
    }
    return found
  }

  static func item(_ scanner: inout JSONScanner) throws(JSONError) -> EtcdGatewayClient.KeyValuePair
  {
    var item = EtcdGatewayClient.KeyValuePair()
    try JSONReplyParser.members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "key": item.key = try scanner.readBase64()
      case "value": item.value = try scanner.readBase64()
      case "lease": item.lease = try number(&scanner)
      case "create_revision": item.createRevision = try number(&scanner)
      case "version": item.version = try number(&scanner)
      case "mod_revision": item.revision = try number(&scanner)
      default: return false
      }
      return true
    }
    return item
  }
}
