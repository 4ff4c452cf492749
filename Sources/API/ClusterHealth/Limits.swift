enum Limits {
  /// How long a node must have run before a peer's failure to connect to it counts.
  static let reconnectSeconds: UInt64 = 3
  /// How long before a certificate's expiry the status warns: two weeks.
  static let certificateWarningSeconds: UInt64 = 14 * 86_400
  /// The least difference between clocks that the status reports. NTP stays far below it.
  static let clockSkewSeconds: Int64 = 2
}
