/// kvctl's input size limits.
enum Limits {
  /// Maximum bytes of a value or transaction read from a file: the capacity of one log entry
  /// (`EntryFormat.payloadLimit`). The server enforces its own lower limits.
  static let inputBytes = 16 << 20
  /// Maximum number of service addresses in each section of `kvctl status`, to fit one screen.
  static let statusAddresses = 5
  /// The default limit of `balancer drain --wait`, because idle connections may never close.
  static let drainWait = Duration.seconds(300)
  /// Far longer than `balancer rm` normally takes from reading an address to deleting it.
  static let concurrentRemovalWait = Duration.milliseconds(500)
}
