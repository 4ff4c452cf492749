extension MessageForm {
  static let number = MessageForm([.init(1, "ID", .unsigned)])

  static let member = MessageForm([
    .init(1, "ID", .unsigned), .init(2, "name", .text), .many(3, "peerURLs", .text),
    .many(4, "clientURLs", .text), .init(5, "isLearner", .flag),
  ])
  static let memberAddRequest = MessageForm([
    .many(1, "peerURLs", .text), .init(2, "isLearner", .flag),
  ])
  static let memberUpdateRequest = MessageForm([
    .init(1, "ID", .unsigned), .many(2, "peerURLs", .text),
  ])
  static let membersResponse = answer(.many(2, "members", .message { .member }))

  static let alarmRequest = MessageForm([
    .init(1, "action", .choice(["GET", "ACTIVATE", "DEACTIVATE"])),
    .init(2, "memberID", .unsigned),
    .init(3, "alarm", .choice(["NONE", "NOSPACE", "CORRUPT"])),
  ])

  static let alarmMember = MessageForm([
    .init(1, "memberID", .unsigned), .init(2, "alarm", .choice(["NONE", "NOSPACE", "CORRUPT"])),
  ])
  static let alarmResponse = answer(.many(2, "alarms", .message { .alarmMember }))
  static let snapshotResponse = answer(
    .init(2, "remaining_bytes", .unsigned), .init(3, "blob", .bytes))
  static let statusResponse = answer(
    .init(2, "version", .text), .init(3, "dbSize", .signed), .init(4, "leader", .unsigned),
    .init(5, "raftIndex", .unsigned), .init(6, "raftTerm", .unsigned),
    .init(7, "raftAppliedIndex", .unsigned), .many(8, "errors", .text),
    .init(9, "dbSizeInUse", .signed), .init(10, "isLearner", .flag),
    .init(11, "storageVersion", .text), .init(12, "dbSizeQuota", .signed),
    .init(13, "downgradeInfo", .message { .downgradeInfo }))
  static let downgradeInfo = MessageForm([
    .init(1, "enabled", .flag), .init(2, "targetVersion", .text),
  ])

  static let hashResponse = answer(.init(2, "hash", .short))
  static let hashKVRequest = MessageForm([.init(1, "revision", .signed)])
  static let hashKVResponse = answer(
    .init(2, "hash", .short), .init(3, "compact_revision", .signed),
    .init(4, "hash_revision", .signed))
  static let moveLeaderRequest = MessageForm([.init(1, "targetID", .unsigned)])

  // MARK: Locks and elections

  static let lockRequest = MessageForm([.init(1, "name", .bytes), .init(2, "lease", .signed)])
  static let lockResponse = answer(.init(2, "key", .bytes))
  static let unlockRequest = MessageForm([.init(1, "key", .bytes)])

  static let leaderKey = MessageForm([
    .init(1, "name", .bytes), .init(2, "key", .bytes), .init(3, "rev", .signed),
    .init(4, "lease", .signed),
  ])
  static let campaignRequest = MessageForm([
    .init(1, "name", .bytes), .init(2, "lease", .signed), .init(3, "value", .bytes),
  ])
  static let campaignResponse = answer(.init(2, "leader", .message { .leaderKey }))
  static let proclaimRequest = MessageForm([
    .init(1, "leader", .message { .leaderKey }), .init(2, "value", .bytes),
  ])
  static let leaderRequest = MessageForm([.init(1, "name", .bytes)])
  static let leaderResponse = answer(.init(2, "kv", .message { .keyValue }))
}
