enum Limits {
  /// Watch events in all mailboxes of a node. The replica produces this much in a few steps, which
  /// keeps the I/O threads busy.
  static let eventBacklogBytes = 32 << 20
}
