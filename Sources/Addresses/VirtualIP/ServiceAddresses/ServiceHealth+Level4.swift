internal import ClientProtocol

// Below feature level 5, messages have neither the unknown state nor `blocksTakeover`.
extension ServiceHealth {
  /// The health as it is sent below level 5, or nil if it must be omitted. Surviving processes are
  /// named in the remark, because an omission would not distinguish them from a pending check.
  var belowLevel5: ServiceHealth? {
    guard blocksTakeover else { return state == .unknown ? nil : self }
    return ServiceHealth(.unable, ReleasedRemarks.survivorsPrefix + remark)
  }

  /// Whether the node reports, at any level, that the unit may run outside a lease.
  var reportsSurvivors: Bool {
    blocksTakeover || ReleasedRemarks.reportsSurvivors(self)
  }
}
