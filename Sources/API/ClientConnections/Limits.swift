internal import NIOCore

enum Limits {
  /// Accounts that hold nothing are forgotten once there are this many.
  static let accounts = 4096
  /// Maximum watches per node, including those of waits and locks.
  static let watches = 100_000
  /// Maximum open HTTP/2 streams per node: one for each watch, and as many for other calls.
  static let streams = 2 * watches
  /// A user who holds less than this fraction of a `ResponseBudget`'s limit may add a response of
  /// any size. It is the threshold of `FairShare`.
  static let lightUserDivisor = 32
  /// A request that takes longer is logged.
  static let slowRequest = TimeAmount.seconds(1)
  /// The minimum time between two log lines: about the same account, and about any accounts.
  static let accountLogInterval = TimeAmount.seconds(10)
  static let logInterval = TimeAmount.milliseconds(200)
}
