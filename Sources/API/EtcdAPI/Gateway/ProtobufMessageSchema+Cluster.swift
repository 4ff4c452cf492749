extension ProtobufMessageSchema {
  static let memberID = ProtobufMessageSchema([.init(1, "ID", .uint64)])

  static let member = ProtobufMessageSchema([
    .init(1, "ID", .uint64), .init(2, "name", .string), .repeated(3, "peerURLs", .string),
    .repeated(4, "clientURLs", .string), .init(5, "isLearner", .bool),
  ])
  static let memberListRequest = ProtobufMessageSchema([.init(1, "linearizable", .bool)])
  static let memberAddRequest = ProtobufMessageSchema([
    .repeated(1, "peerURLs", .string), .init(2, "isLearner", .bool),
  ])
  static let memberUpdateRequest = ProtobufMessageSchema([
    .init(1, "ID", .uint64), .repeated(2, "peerURLs", .string),
  ])
  static let membersResponse = response(.repeated(2, "members", .message { .member }))

  static let alarmRequest = ProtobufMessageSchema([
    .init(1, "action", .enumeration(["GET", "ACTIVATE", "DEACTIVATE"])),
    .init(2, "memberID", .uint64),
    .init(3, "alarm", .enumeration(["NONE", "NOSPACE", "CORRUPT"])),
  ])

  static let alarmMember = ProtobufMessageSchema([
    .init(1, "memberID", .uint64), .init(2, "alarm", .enumeration(["NONE", "NOSPACE", "CORRUPT"])),
  ])
  static let alarmResponse = response(.repeated(2, "alarms", .message { .alarmMember }))
  static let snapshotResponse = response(
    .init(2, "remaining_bytes", .uint64), .init(3, "blob", .bytes))
  static let statusResponse = response(
    .init(2, "version", .string), .init(3, "dbSize", .int64), .init(4, "leader", .uint64),
    .init(5, "raftIndex", .uint64), .init(6, "raftTerm", .uint64),
    .init(7, "raftAppliedIndex", .uint64), .repeated(8, "errors", .string),
    .init(9, "dbSizeInUse", .int64), .init(10, "isLearner", .bool),
    .init(11, "storageVersion", .string), .init(12, "dbSizeQuota", .int64),
    .init(13, "downgradeInfo", .message { .downgradeInfo }))
  static let downgradeInfo = ProtobufMessageSchema([
    .init(1, "enabled", .bool), .init(2, "targetVersion", .string),
  ])

  static let hashResponse = response(.init(2, "hash", .uint32))
  static let hashKVRequest = ProtobufMessageSchema([.init(1, "revision", .int64)])
  static let hashKVResponse = response(
    .init(2, "hash", .uint32), .init(3, "compact_revision", .int64),
    .init(4, "hash_revision", .int64))
  static let moveLeaderRequest = ProtobufMessageSchema([.init(1, "targetID", .uint64)])

  // MARK: Locks and elections

  static let lockRequest = ProtobufMessageSchema([
    .init(1, "name", .bytes), .init(2, "lease", .int64),
  ])
  static let lockResponse = response(.init(2, "key", .bytes))
  static let unlockRequest = ProtobufMessageSchema([.init(1, "key", .bytes)])

  static let leaderKey = ProtobufMessageSchema([
    .init(1, "name", .bytes), .init(2, "key", .bytes), .init(3, "rev", .int64),
    .init(4, "lease", .int64),
  ])
  static let campaignRequest = ProtobufMessageSchema([
    .init(1, "name", .bytes), .init(2, "lease", .int64), .init(3, "value", .bytes),
  ])
  static let campaignResponse = response(.init(2, "leader", .message { .leaderKey }))
  static let proclaimRequest = ProtobufMessageSchema([
    .init(1, "leader", .message { .leaderKey }), .init(2, "value", .bytes),
  ])
  static let leaderRequest = ProtobufMessageSchema([.init(1, "name", .bytes)])
  static let leaderResponse = response(.init(2, "kv", .message { .keyValue }))
}
