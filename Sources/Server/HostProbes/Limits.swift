internal import NIOCore

enum Limits {
  /// A disk check takes the median of this many syncs, so that one slow sync is no finding.
  static let syncs = 5
  /// A healthy hard disk syncs in about 10 ms.
  static let slowSync = Duration.milliseconds(50)
  /// A check stops syncing after this long, and gives up on the disk after twice as long.
  static let syncBudget = TimeAmount.milliseconds(1500)
  static let roundTripAttempts = 3
  /// Long enough for one retransmitted SYN.
  static let connectTimeout = TimeAmount.milliseconds(1500)
  /// Long enough for two retransmissions of a segment, beyond the round trips.
  static let segmentTimeout = Duration.seconds(1)
  /// A jumbo frame. Loopback allows larger segments, which would prove nothing more.
  static let segmentBytes = 9000
}
