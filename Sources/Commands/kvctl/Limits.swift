/// kvctl's size limits, retry counts and timeouts.
enum Limits {
  /// The minimum timeout of `address pin --force`. The node waits for its address lease to expire
  /// and its systemd unit to stop, then probes the address for four seconds.
  static let forcedPinTimeout = Duration.seconds(60)
  /// Maximum concurrent requests of `address pin --all --force`. Each uses its own connection.
  static let concurrentPins = 32
  /// Maximum bytes of a value or transaction read from a file: the capacity of one log entry
  /// (`EntryFormat.payloadLimit`). The server enforces its own lower limits.
  static let inputBytes = 16 << 20
  /// Maximum lines of two values that `diff` aligns, which takes quadratic time and memory. Beyond
  /// that, the lines between the first and the last moved line are shown as replaced.
  static let diffLines = 3000
  /// Maximum number of service addresses in each section of `kvctl status`, to fit one screen.
  static let maxAddressesInStatus = 5
  /// The default limit of `balancer drain --wait`, because idle connections may never close.
  static let drainWait = Duration.seconds(300)
  /// How often `balancer rm` starts again after a concurrent change to the address.
  static let removalAttempts = 10
  /// How long `compact --keep 1` waits for the leader to get below its memory limit. That is enough
  /// to free some 400,000 values.
  static let memoryReleaseWait = Duration.seconds(5)
}
