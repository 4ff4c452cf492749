/// The sentences that releases up to 0.3.0 send in place of conditions, and act on. Below feature
/// level 6 every node sends them, so their wording is frozen. No other code reads a node's remarks.
package enum ReleasedRemarks {
  package static let diskFull = "has a full disk, and rejects writes while it leads"
  package static let memoryFull = "is at its memory.limit, and rejects puts while it leads"
  package static let diskHung = "has a disk that does not respond; check the storage device"
  package static let snapshotFailed =
    "could not write its latest snapshot; check its log and its free disk space"
  package static let vipBlockedPrefix = "holds the VIP, but cannot serve clients on it"
  package static let rejectedPrefix = "is rejected by"
  package static let supersededPrefix = "is superseded by recovery"
  package static let copyPrefix = "is a restored copy, and has disabled:"
  package static let rolledBackPrefix = "has backups of writes that the cluster has lost"
  /// Not a remark, but `kvctl` finds it in the readiness check of any release that sends it.
  package static let corruptLogPrefix = "has a corrupt log"
  /// The condition of a copy that has only keys, which is no problem.
  package static let idleCopy = "\(copyPrefix) nothing so far"
  package static let addressSuffix = ": see kvctl address ls"
  /// Below level 5, these stand for the flags `isLeaving` and `blocksTakeover` of a health report.
  package static let leaving = "the node is stopping"
  package static let survivorsPrefix = "the unit may still be running: "

  private static let prefixes: [(text: String, code: HealthCode)] = [
    (diskFull, .diskFull), (memoryFull, .memoryFull), (diskHung, .diskHung),
    (snapshotFailed, .snapshotFailed), (vipBlockedPrefix, .vipBlocked),
    (rejectedPrefix, .rejected), (supersededPrefix, .superseded), (copyPrefix, .addressesDisabled),
    ("was contacted by node", .otherEpoch),
    ("has a certificate for clients that", .certificateInvalid),
    ("has a duplicate", .duplicateNode), ("rejects a second node", .duplicateNode),
    ("holds the VIP, but cannot verify", .vipUnverified),
    ("is leader but cannot acquire the VIP", .vipLacking), ("cannot hold the VIP", .vipUnable),
    ("reports that the VIP has no standby", .vipNoStandby),
    ("has a backup problem", .backupFailing), ("is drained", .drained),
    (rolledBackPrefix, .rolledBack),
    ("has a clock that", .clockSkew), ("keeps ", .addressPinned), ("had a pin of", .pinRejected),
  ]

  package static func condition(for remark: String) -> NodeCondition {
    let code =
      remark.hasSuffix(addressSuffix)
      ? addressCode(for: remark) : prefixes.first { remark.hasPrefix($0.text) }?.code
    return NodeCondition(code ?? .other, withoutNames(remark))
  }

  /// Removes the prefix or user that 0.4.0 names in `quota_reached` and `budget_exhausted`, because
  /// every user can read the status.
  static func withoutNames(_ message: String) -> String {
    if message.utf8.starts(with: "reports that '".utf8) {
      return "reports that a quota is at least 90 % used"
    }
    let isBudget = ["rejects requests at its limit on ", "is at its memory.limit;"]
    return isBudget.contains(where: message.hasPrefix)
      ? String(message.prefix { $0 != ";" }) : message
  }

  /// Parses "reports that NAME at ADDRESS PROBLEM". The only other form counts further problems,
  /// which are no worse than those before it.
  private static func addressCode(for remark: String) -> HealthCode {
    let words = remark.dropLast(addressSuffix.count).split(separator: " ", maxSplits: 5)
    guard words.count == 6, words[1] == "that" else { return .addressNoFailover }
    let problem = words[5]
    if problem.hasPrefix("has no standby") || problem.hasSuffix("does not fail over") {
      return .addressNoFailover
    }
    let isDown =
      problem.hasPrefix("has no holder") || problem.hasPrefix("is down")
      || problem.contains("but is down there")
    return isDown ? .addressDown : .addressUnknown
  }

  /// The remarks to send below feature level 6: those that 0.3.0 would have sent.
  package static func remarks(for conditions: [NodeCondition]) -> [String] {
    let later: [HealthCode] = [
      .logCorrupt, .stateCorrupt, .tlsReloadFailed, .diskError, .clientsClosed, .auditFailing,
      .logBlocked, .budgetExhausted, .restartPending, .diskLow,
    ]
    // 0.3.0 compares these two sentences whole, so they go without their cause.
    return conditions.filter { !later.contains($0.code) }.map {
      $0.code == .diskFull ? diskFull : $0.code == .snapshotFailed ? snapshotFailed : $0.message
    }
  }

  package static func isLeaving(_ health: ServiceHealth) -> Bool { health.remark == leaving }

  package static func reportsSurvivors(_ health: ServiceHealth) -> Bool {
    health.state == .unable && health.remark.hasPrefix(survivorsPrefix)
  }

  /// The rest of an address's problem, if it begins by restating the address's state.
  package static func detail(ofAddressProblem problem: String) -> Substring? {
    ["is down ", "is in an unknown state "].first(where: problem.hasPrefix)
      .map { problem.dropFirst($0.count) }
  }

  /// Whether the detail of a failed readiness check says that a peer rejects the node.
  package static func isRejection(_ detail: String) -> Bool { detail.contains(rejectedPrefix) }
}
