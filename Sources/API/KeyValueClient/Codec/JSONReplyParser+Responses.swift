internal import BinaryCodec
internal import ClientProtocol
internal import JSONText
internal import RaftTypes

extension JSONReplyParser {
  static func put(_ scanner: inout JSONScanner) throws(JSONError) -> PutResponse {
    var revision: UInt64?
    var previous: KeyValue?
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "revision": revision = try scanner.readUInt64()
      case "previous": previous = try optionalKeyValue(&scanner)
      default: return false
      }
      return true
    }
    return PutResponse(revision: Revision(try required(revision, "revision")), previous: previous)
  }

  static func delete(_ scanner: inout JSONScanner) throws(JSONError) -> DeleteResponse {
    var revision: UInt64?
    var count: UInt64?
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "revision": revision = try scanner.readUInt64()
      case "deleted": count = try scanner.readUInt64()
      default: return false
      }
      return true
    }
    return DeleteResponse(
      revision: Revision(try required(revision, "revision")), count: try required(count, "deleted"))
  }

  static func range(_ scanner: inout JSONScanner) throws(JSONError) -> RangeResult {
    try page(&scanner).result
  }

  static func page(_ scanner: inout JSONScanner) throws(JSONError) -> RangePage {
    var items: [KeyValue] = []
    var count: UInt64?
    var more = false
    var revision: UInt64?
    var cursor: Bytes?
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "cursor": cursor = try scanner.readBytes()
      case "items": items = try keyValues(&scanner)
      case "count": count = try scanner.readUInt64()
      case "more": more = try scanner.readBool()
      case "revision": revision = try scanner.readUInt64()
      default: return false
      }
      return true
    }
    let result = RangeResult(
      items: items, count: try required(count, "count"), more: more,
      readRevision: Revision(try required(revision, "revision")))
    return RangePage(result: result, cursor: cursor)
  }

  static func snapshot(_ scanner: inout JSONScanner) throws(JSONError) -> SnapshotResponse {
    var term: UInt64?
    var index: UInt64?
    var bytes: UInt64?
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "term": term = try scanner.readUInt64()
      case "index": index = try scanner.readUInt64()
      case "bytes": bytes = try scanner.readUInt64()
      default: return false
      }
      return true
    }
    return SnapshotResponse(
      position: LogPosition(
        term: Term(try required(term, "term")), index: LogIndex(try required(index, "index"))),
      bytes: try required(bytes, "bytes"))
  }

  static func required<Value>(_ value: Value?, _ name: String) throws(JSONError) -> Value {
    guard let value else { throw .expected("the field '\(name)'", at: 0) }
    return value
  }
}

/// One page of a range read and the cursor for the next page. The cursor is nil on the last page.
struct RangePage {
  let result: RangeResult
  let cursor: Bytes?
}
