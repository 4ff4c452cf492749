internal import BinaryCodec
internal import ClientProtocol
internal import JSONText

extension TransactionJSONParser {
  mutating func put() throws(TransactionParseError) -> Put {
    var key: Bytes?
    var put = Put(key: [], value: [])
    var (created, version): (UInt64?, UInt64?)
    try object { reader, name throws(TransactionParseError) in
      switch name {
      case "key": key = try reader.bytes()
      case "key_b64": key = try reader.base64()
      case "value": put.value = try reader.bytes()
      case "value_b64": put.value = try reader.base64()
      case "lease":
        let number = try reader.number()
        put.lease = number == 0 ? nil : LeaseID(number)
      case "prev": put.wantsPrevious = try reader.flag()
      case "create_revision": created = try reader.number()
      case "version": version = try reader.number()
      default: return false
      }
      return true
    }
    guard let key, !key.isEmpty else { throw .badRequest("a put needs a key of at least one byte") }
    guard key.count <= limits.keyBytes else {
      throw .rejected(.exceeds("key_bytes", limits.keyBytes))
    }
    guard put.value.count <= limits.valueBytes else {
      throw .rejected(.exceeds("value_bytes", limits.valueBytes))
    }
    put.key = key
    guard created != nil || version != nil else { return put }
    guard let created, let version, created > 1, version > 0 else {
      throw .badRequest(
        "a put must specify both create_revision (at least 2) and version (at least 1), or neither")
    }
    put.origin = ImportedKeyMetadata(createRevision: Revision(created), version: version)
    return put
  }

  mutating func delete() throws(TransactionParseError) -> Delete {
    var fields = KeyRangeFields()
    var (wantsPrevious, isAll) = (false, false)
    try object { reader, name throws(TransactionParseError) in
      switch name {
      case "prev": wantsPrevious = try reader.flag()
      case "all": isAll = try reader.flag()
      default: return try fields.readField(name, &reader)
      }
      return true
    }
    let range = isAll && fields.isEmpty ? .all : try fields.range(limits)
    switch (range == .all, isAll) {
    case (true, true), (false, false): break
    case (true, false):
      throw .badRequest(
        "this would delete every key: add \"all\":true to confirm, or specify a prefix")
    case (false, true): throw .badRequest("specify \"all\":true, or a key range, not both")
    }
    if !isAll, fields.start?.isEmpty == true { hasEmptyPrefixOrStart = true }
    return Delete(range: range, wantsPrevious: wantsPrevious)
  }

  mutating func range() throws(TransactionParseError) -> RangeQuery {
    var range = KeyRangeFields()
    var query = RangeQuery(range: .all, limit: limits.pageItems, maxBytes: limits.pageBytes)
    try object { reader, name throws(TransactionParseError) in
      if try range.readField(name, &reader) { return true }
      switch name {
      case "revision": query.revision = Revision(try reader.number())
      case "limit": query.limit = try reader.number(name, atMost: reader.limits.maxPageItems)
      case "max_bytes":
        query.maxBytes = try reader.number(name, atMost: reader.limits.maxPageBytes)
      case "keys_only": if try reader.flag() { query.content = .keysOnly }
      case "count_only": if try reader.flag() { query.content = .countOnly }
      case "order":
        let text = try reader.text()
        do throws(ClientError) { query.order = try RangeQuery.Order(name: text) } catch {
          throw .rejected(error)
        }
      default: return false
      }
      return true
    }
    query.range = try range.range(limits)
    return query
  }
}

/// The JSON fields that select keys: one key, a prefix, or a start and an end.
struct KeyRangeFields {
  private var key: Bytes?
  private var prefix: Bytes?
  private(set) var start: Bytes?
  private var end: Bytes?

  var isEmpty: Bool { key == nil && prefix == nil && start == nil && end == nil }

  /// If `name` is one of the key range fields, reads its value and returns true.
  mutating func readField(
    _ name: String, _ reader: inout TransactionJSONParser
  ) throws(TransactionParseError) -> Bool {
    switch name {
    case "key": key = try reader.bytes()
    case "key_b64": key = try reader.base64()
    case "prefix": prefix = try reader.bytes()
    case "prefix_b64": prefix = try reader.base64()
    case "start": start = try reader.bytes()
    case "start_b64": start = try reader.base64()
    case "end": end = try reader.bytes()
    case "end_b64": end = try reader.base64()
    default: return false
    }
    return true
  }

  func range(_ limits: Limits) throws(TransactionParseError) -> KeyRange {
    // A range bound may be one byte longer than a key, because clients page by appending a zero
    // byte.
    for (bytes, extra) in [(key, 0), (prefix, 0), (start, 1), (end, 1)] {
      guard (bytes?.count ?? 0) <= limits.keyBytes + extra else {
        throw .rejected(.exceeds("key_bytes", limits.keyBytes))
      }
    }
    if let key {
      guard !key.isEmpty, prefix == nil, start == nil, end == nil else {
        throw .badRequest("key must not be empty, or be combined with prefix, start or end")
      }
      return .key(key)
    }
    do throws(ClientError) {
      if let range = try KeyRange(prefix: prefix, start: start, end: end) { return range }
    } catch {
      throw .rejected(error)
    }
    throw .badRequest("specify key, prefix, or start and end")
  }
}
