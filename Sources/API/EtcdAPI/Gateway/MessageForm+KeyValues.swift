extension MessageForm {
  static let nothing = MessageForm([])

  static let header = MessageForm([
    .init(1, "cluster_id", .unsigned), .init(2, "member_id", .unsigned),
    .init(3, "revision", .signed), .init(4, "raft_term", .unsigned),
  ])

  /// An answer that begins with the header, as all do.
  static func answer(_ fields: Field...) -> MessageForm {
    MessageForm([.init(1, "header", .message { .header })] + fields)
  }

  static let headerOnly = answer()

  static let keyValue = MessageForm([
    .init(1, "key", .bytes), .init(2, "create_revision", .signed),
    .init(3, "mod_revision", .signed), .init(4, "version", .signed), .init(5, "value", .bytes),
    .init(6, "lease", .signed),
  ])

  static let event = MessageForm([
    .init(1, "type", .choice(["PUT", "DELETE"])), .init(2, "kv", .message { .keyValue }),
    .init(3, "prev_kv", .message { .keyValue }),
  ])

  // MARK: KV

  static let rangeRequest = MessageForm([
    .init(1, "key", .bytes), .init(2, "range_end", .bytes), .init(3, "limit", .signed),
    .init(4, "revision", .signed), .init(5, "sort_order", .choice(["NONE", "ASCEND", "DESCEND"])),
    .init(6, "sort_target", .choice(["KEY", "VERSION", "CREATE", "MOD", "VALUE"])),
    .init(7, "serializable", .flag), .init(8, "keys_only", .flag), .init(9, "count_only", .flag),
    .init(10, "min_mod_revision", .signed), .init(11, "max_mod_revision", .signed),
    .init(12, "min_create_revision", .signed), .init(13, "max_create_revision", .signed),
  ])
  static let rangeResponse = answer(
    .many(2, "kvs", .message { .keyValue }), .init(3, "more", .flag), .init(4, "count", .signed))

  static let putRequest = MessageForm([
    .init(1, "key", .bytes), .init(2, "value", .bytes), .init(3, "lease", .signed),
    .init(4, "prev_kv", .flag), .init(5, "ignore_value", .flag), .init(6, "ignore_lease", .flag),
  ])
  static let putResponse = answer(.init(2, "prev_kv", .message { .keyValue }))

  static let deleteRequest = MessageForm([
    .init(1, "key", .bytes), .init(2, "range_end", .bytes), .init(3, "prev_kv", .flag),
  ])
  static let deleteResponse = answer(
    .init(2, "deleted", .signed), .many(3, "prev_kvs", .message { .keyValue }))

  static let compare = MessageForm([
    .init(1, "result", .choice(["EQUAL", "GREATER", "LESS", "NOT_EQUAL"])),
    .init(2, "target", .choice(["VERSION", "CREATE", "MOD", "VALUE", "LEASE"])),
    .init(3, "key", .bytes), .init(4, "version", .signed), .init(5, "create_revision", .signed),
    .init(6, "mod_revision", .signed), .init(7, "value", .bytes), .init(8, "lease", .signed),
    .init(64, "range_end", .bytes),
  ])
  static let requestStep: MessageForm = MessageForm([
    .init(1, "request_range", .message { .rangeRequest }),
    .init(2, "request_put", .message { .putRequest }),
    .init(3, "request_delete_range", .message { .deleteRequest }),
    .init(4, "request_txn", .message { .txnRequest }),
  ])
  static let responseStep: MessageForm = MessageForm([
    .init(1, "response_range", .message { .rangeResponse }),
    .init(2, "response_put", .message { .putResponse }),
    .init(3, "response_delete_range", .message { .deleteResponse }),
    .init(4, "response_txn", .message { .txnResponse }),
  ])
  static let txnRequest: MessageForm = MessageForm([
    .many(1, "compare", .message { .compare }), .many(2, "success", .message { .requestStep }),
    .many(3, "failure", .message { .requestStep }),
  ])
  static let txnResponse: MessageForm = answer(
    .init(2, "succeeded", .flag), .many(3, "responses", .message { .responseStep }))

  static let compactionRequest = MessageForm([
    .init(1, "revision", .signed), .init(2, "physical", .flag),
  ])

  // MARK: Watch

  static let watchRequest = MessageForm([
    .init(1, "create_request", .message { .watchCreateRequest }),
    .init(2, "cancel_request", .message { MessageForm([.init(1, "watch_id", .signed)]) }),
    .init(3, "progress_request", .message { .nothing }),
  ])
  static let watchCreateRequest = MessageForm([
    .init(1, "key", .bytes), .init(2, "range_end", .bytes), .init(3, "start_revision", .signed),
    .init(4, "progress_notify", .flag), .many(5, "filters", .choice(["NOPUT", "NODELETE"])),
    .init(6, "prev_kv", .flag), .init(7, "watch_id", .signed), .init(8, "fragment", .flag),
  ])
  static let watchResponse = answer(
    .init(2, "watch_id", .signed), .init(3, "created", .flag), .init(4, "canceled", .flag),
    .init(5, "compact_revision", .signed), .init(6, "cancel_reason", .text),
    .init(7, "fragment", .flag), .many(11, "events", .message { .event }))

  // MARK: Lease

  static let leaseGrantRequest = MessageForm([.init(1, "TTL", .signed), .init(2, "ID", .signed)])
  static let leaseGrantResponse = answer(
    .init(2, "ID", .signed), .init(3, "TTL", .signed), .init(4, "error", .text))
  static let leaseID = MessageForm([.init(1, "ID", .signed)])
  static let keepAliveResponse = answer(.init(2, "ID", .signed), .init(3, "TTL", .signed))
  static let timeToLiveRequest = MessageForm([.init(1, "ID", .signed), .init(2, "keys", .flag)])
  static let timeToLiveResponse = answer(
    .init(2, "ID", .signed), .init(3, "TTL", .signed), .init(4, "grantedTTL", .signed),
    .many(5, "keys", .bytes))
  static let leasesResponse = answer(.many(2, "leases", .message { .leaseID }))
}
