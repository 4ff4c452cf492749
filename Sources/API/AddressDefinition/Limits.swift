/// Bounds on the fields of a service address definition.
enum Limits {
  /// Far more eligible nodes than a cluster has members.
  static let nodes = 64
  /// Longer times are mistakes, and this keeps arithmetic on nanoseconds from overflowing.
  static let duration = Duration.seconds(86_400)
  /// Shorter intervals would load the host with checks.
  static let minCheckInterval = Duration.milliseconds(50)
  /// Shorter timeouts would fail on scheduling delays alone.
  static let minCheckTimeout = Duration.milliseconds(10)
  /// Rise and fall are stored in one byte each.
  static let checkCounts: ClosedRange<UInt64> = 1...100
  /// A hook needs time to start a process.
  static let minHookTime = Duration.milliseconds(100)
  /// The range of `stop_timeout`. Kept short, because a failover may wait for all of it.
  static let stopSeconds: ClosedRange<Int64> = 2...60
  /// IFNAMSIZ in linux/if.h is 16, including the NUL terminator.
  static let interfaceBytes = 15
  /// A key prefix or Host header must fit in a stored name.
  static let textBytes = 200
  /// How much of an invalid value an error repeats, so that it stays readable.
  static let quotedCharacters = 80
}
