enum Limits {
  /// Watch events in all mailboxes of a node. The replica produces this much in a few steps, which
  /// keeps the I/O threads busy.
  static let eventBacklogBytes = 32 << 20
  /// Calls in all mailboxes of a node. More than the APIs' budgets for running requests.
  static let callBacklogBytes = 128 << 20
  /// An allowance for a queued call's context and callbacks.
  static let queuedCallOverhead = 1 << 10
  /// How far two readings of one busy disk's free space, taken in a row, may differ.
  static let sameFreeSpaceBytes = Double(1 << 20)
}
