enum Limits {
  /// The maximum bytes of watch events queued for all I/O threads. The replica produces this much
  /// in a few steps, which keeps those threads busy.
  static let eventBacklogBytes = 32 << 20
  /// The maximum bytes of calls queued for the replica thread. Exceeds the APIs' request budgets.
  static let callBacklogBytes = 128 << 20
  /// An allowance for a queued call's context and callbacks.
  static let queuedCallOverhead = 1 << 10
  /// How far two readings of one busy disk's free space, taken in a row, may differ.
  static let sameFreeSpaceBytes = Double(1 << 20)
}
