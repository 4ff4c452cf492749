internal import ClientProtocol
internal import JSONText

/// The values of etcd's JSON: numbers stand in quotation marks, bytes as base64, and what is zero
/// is left out.
enum EtcdText {
  static func number(_ scanner: inout JSONScanner) throws(JSONFault) -> UInt64 {
    guard try scanner.peek() == .string else { return try scanner.readUInt64() }
    let (start, text) = (scanner.offset, try scanner.readString())
    // Lease ids are signed in etcd, and a client may choose a negative one.
    guard let number = UInt64(text) ?? Int64(text).map({ UInt64(bitPattern: $0) }) else {
      throw .expected("an integer", at: start)
    }
    return number
  }

  /// Of a header.
  static func revision(_ scanner: inout JSONScanner) throws(JSONFault) -> UInt64 {
    var revision: UInt64 = 0
    try ReplyReader.members(&scanner) { name, scanner throws(JSONFault) in
      guard name == "revision" else { return false }
      revision = try number(&scanner)
      return true
    }
    return revision
  }

  static func item(_ scanner: inout JSONScanner) throws(JSONFault) -> EtcdSource.Item {
    var item = EtcdSource.Item()
    try ReplyReader.members(&scanner) { name, scanner throws(JSONFault) in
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
