enum Limits {
  /// The maximum number of port forwarding rules per address. Each adds milliseconds to a takeover.
  static let rulesPerAddress = 16
}
