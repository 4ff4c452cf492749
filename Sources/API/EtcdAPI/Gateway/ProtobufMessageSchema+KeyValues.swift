extension ProtobufMessageSchema {
  static let empty = ProtobufMessageSchema([])

  static let header = ProtobufMessageSchema([
    .init(1, "cluster_id", .uint64), .init(2, "member_id", .uint64),
    .init(3, "revision", .int64), .init(4, "raft_term", .uint64), .init(5, "leader_id", .uint64),
  ])

  /// Returns the schema of a response: the common header, followed by `fields`.
  static func response(_ fields: Field...) -> ProtobufMessageSchema {
    ProtobufMessageSchema([.init(1, "header", .message { .header })] + fields)
  }

  static let headerOnly = response()

  static let keyValue = ProtobufMessageSchema([
    .init(1, "key", .bytes), .init(2, "create_revision", .int64),
    .init(3, "mod_revision", .int64), .init(4, "version", .int64), .init(5, "value", .bytes),
    .init(6, "lease", .int64),
  ])

  static let event = ProtobufMessageSchema([
    .init(1, "type", .enumeration(["PUT", "DELETE"])), .init(2, "kv", .message { .keyValue }),
    .init(3, "prev_kv", .message { .keyValue }),
  ])

  // MARK: KV

  static let rangeRequest = ProtobufMessageSchema([
    .init(1, "key", .bytes), .init(2, "range_end", .bytes), .init(3, "limit", .int64),
    .init(4, "revision", .int64),
    .init(5, "sort_order", .enumeration(["NONE", "ASCEND", "DESCEND"])),
    .init(6, "sort_target", .enumeration(["KEY", "VERSION", "CREATE", "MOD", "VALUE"])),
    .init(7, "serializable", .bool), .init(8, "keys_only", .bool), .init(9, "count_only", .bool),
    .init(10, "min_mod_revision", .int64), .init(11, "max_mod_revision", .int64),
    .init(12, "min_create_revision", .int64), .init(13, "max_create_revision", .int64),
  ])
  static let rangeResponse = response(
    .repeated(2, "kvs", .message { .keyValue }), .init(3, "more", .bool), .init(4, "count", .int64))

  static let putRequest = ProtobufMessageSchema([
    .init(1, "key", .bytes), .init(2, "value", .bytes), .init(3, "lease", .int64),
    .init(4, "prev_kv", .bool), .init(5, "ignore_value", .bool), .init(6, "ignore_lease", .bool),
  ])
  static let putResponse = response(.init(2, "prev_kv", .message { .keyValue }))

  static let deleteRequest = ProtobufMessageSchema([
    .init(1, "key", .bytes), .init(2, "range_end", .bytes), .init(3, "prev_kv", .bool),
  ])
  static let deleteResponse = response(
    .init(2, "deleted", .int64), .repeated(3, "prev_kvs", .message { .keyValue }))

  static let compare = ProtobufMessageSchema([
    .init(1, "result", .enumeration(["EQUAL", "GREATER", "LESS", "NOT_EQUAL"])),
    .init(2, "target", .enumeration(["VERSION", "CREATE", "MOD", "VALUE", "LEASE"])),
    .init(3, "key", .bytes), .init(4, "version", .int64), .init(5, "create_revision", .int64),
    .init(6, "mod_revision", .int64), .init(7, "value", .bytes), .init(8, "lease", .int64),
    .init(64, "range_end", .bytes),
  ])
  static let requestStep: ProtobufMessageSchema = ProtobufMessageSchema([
    .init(1, "request_range", .message { .rangeRequest }),
    .init(2, "request_put", .message { .putRequest }),
    .init(3, "request_delete_range", .message { .deleteRequest }),
    .init(4, "request_txn", .message { .txnRequest }),
  ])
  static let responseStep: ProtobufMessageSchema = ProtobufMessageSchema([
    .init(1, "response_range", .message { .rangeResponse }),
    .init(2, "response_put", .message { .putResponse }),
    .init(3, "response_delete_range", .message { .deleteResponse }),
    .init(4, "response_txn", .message { .txnResponse }),
  ])
  static let txnRequest: ProtobufMessageSchema = ProtobufMessageSchema([
    .repeated(1, "compare", .message { .compare }),
    .repeated(2, "success", .message { .requestStep }),
    .repeated(3, "failure", .message { .requestStep }),
  ])
  static let txnResponse: ProtobufMessageSchema = response(
    .init(2, "succeeded", .bool), .repeated(3, "responses", .message { .responseStep }))

  static let compactionRequest = ProtobufMessageSchema([
    .init(1, "revision", .int64), .init(2, "physical", .bool),
  ])

  // MARK: Watch

  static let watchRequest = ProtobufMessageSchema([
    .init(1, "create_request", .message { .watchCreateRequest }),
    .init(2, "cancel_request", .message { ProtobufMessageSchema([.init(1, "watch_id", .int64)]) }),
    .init(3, "progress_request", .message { .empty }),
  ])
  static let watchCreateRequest = ProtobufMessageSchema([
    .init(1, "key", .bytes), .init(2, "range_end", .bytes), .init(3, "start_revision", .int64),
    .init(4, "progress_notify", .bool),
    .repeated(5, "filters", .enumeration(["NOPUT", "NODELETE"])),
    .init(6, "prev_kv", .bool), .init(7, "watch_id", .int64), .init(8, "fragment", .bool),
  ])
  static let watchResponse = response(
    .init(2, "watch_id", .int64), .init(3, "created", .bool), .init(4, "canceled", .bool),
    .init(5, "compact_revision", .int64), .init(6, "cancel_reason", .string),
    .init(7, "fragment", .bool), .repeated(11, "events", .message { .event }))

  // MARK: Lease

  static let leaseGrantRequest = ProtobufMessageSchema([
    .init(1, "TTL", .int64), .init(2, "ID", .int64),
  ])
  static let leaseGrantResponse = response(
    .init(2, "ID", .int64), .init(3, "TTL", .int64), .init(4, "error", .string))
  static let leaseID = ProtobufMessageSchema([.init(1, "ID", .int64)])
  static let keepAliveResponse = response(.init(2, "ID", .int64), .init(3, "TTL", .int64))
  static let timeToLiveRequest = ProtobufMessageSchema([
    .init(1, "ID", .int64), .init(2, "keys", .bool),
  ])
  static let timeToLiveResponse = response(
    .init(2, "ID", .int64), .init(3, "TTL", .int64), .init(4, "grantedTTL", .int64),
    .repeated(5, "keys", .bytes))
  static let leasesResponse = response(.repeated(2, "leases", .message { .leaseID }))
}
