internal import BinaryCodec
internal import ClientProtocol
internal import JSONText

/// Writes the body of `POST /v1/txn`.
enum TransactionJSONEncoder {
  static func document(_ transaction: Transaction) -> [UInt8] {
    var writer = JSONWriter()
    writer.value(transaction)
    return writer.bytes
  }
}

extension JSONWriter {
  fileprivate mutating func value(_ transaction: Transaction) {
    beginObject()
    name("compare")
    beginArray()
    for comparison in transaction.compare { value(comparison) }
    endArray()
    name("success")
    value(transaction.success)
    name("failure")
    value(transaction.failure)
    endObject()
  }

  private mutating func value(_ comparison: Comparison) {
    beginObject()
    members(of: comparison.range)
    switch comparison.relation {
    case .equal: member("relation", "equal")
    case .notEqual: member("relation", "not_equal")
    case .less: member("relation", "less")
    case .greater: member("relation", "greater")
    }
    switch comparison.target {
    case .version(let number): member("version", number)
    case .createRevision(let revision): member("create_revision", revision.number)
    case .modRevision(let revision): member("mod_revision", revision.number)
    case .value(let bytes): member("value", or: "value_b64", bytes)
    case .lease(let number): member("lease", number)
    }
    endObject()
  }

  private mutating func value(_ steps: [Transaction.Step]) {
    beginArray()
    for step in steps {
      beginObject()
      switch step {
      case .put(let put):
        name("put")
        value(put)
      case .delete(let delete):
        name("delete")
        beginObject()
        members(of: delete.range.forDeletion)
        if delete.wantsPrevious { member("prev", true) }
        endObject()
      case .range(let query):
        name("range")
        value(query)
      case .transaction(let inner):
        name("txn")
        value(inner)
      }
      endObject()
    }
    endArray()
  }

  private mutating func value(_ put: Put) {
    beginObject()
    member("key", or: "key_b64", put.key)
    member("value", or: "value_b64", put.value)
    if let lease = put.lease { member("lease", lease.number) }
    if put.wantsPrevious { member("prev", true) }
    if let origin = put.origin {
      member("create_revision", origin.createRevision.number)
      member("version", origin.version)
    }
    endObject()
  }

  private mutating func value(_ query: RangeQuery) {
    beginObject()
    members(of: query.range.following(query.after, query.order))
    if let revision = query.revision { member("revision", revision.number) }
    if query.order == .descending { member("order", "descending") }
    switch query.content {
    case .keysAndValues: break
    case .keysOnly: member("keys_only", true)
    case .countOnly: member("count_only", true)
    }
    if let limit = query.limit { member("limit", UInt64(limit)) }
    if let bytes = query.maxBytes { member("max_bytes", UInt64(bytes)) }
    endObject()
  }

  private mutating func members(of range: KeyRange) {
    switch range.end {
    case .single: member("key", or: "key_b64", range.start)
    case .unbounded where range.start.isEmpty: member("prefix", "")
    case .unbounded: member("start", or: "start_b64", range.start)
    case .before(let end):
      member("start", or: "start_b64", range.start)
      member("end", or: "end_b64", end)
    }
  }

  /// Writes `data` as a JSON string, or as base64 if JSON escaping would make it longer than
  /// base64. An escaped control character takes six bytes, so a maximum-size value could otherwise
  /// exceed the request body limit.
  private mutating func member(_ text: StaticString, or base64: StaticString, _ data: Bytes) {
    guard data.count > Limits.plainTextBytes, Self.escapeBytes(in: data) > data.count / 3 else {
      return member(text, data: data)
    }
    name(base64)
    value(text: Base64.encoded(data)[...])
  }

  /// Returns the number of extra bytes needed to escape `data` in a JSON string.
  private static func escapeBytes(in data: Bytes) -> Int {
    var extra = 0
    for byte in data {
      switch byte {
      case 0x08, 0x09, 0x0a, 0x0c, 0x0d, UInt8(ascii: "\""), UInt8(ascii: "\\"): extra += 1
      case ..<0x20: extra += 5
      default: break
      }
    }
    return extra
  }
}
