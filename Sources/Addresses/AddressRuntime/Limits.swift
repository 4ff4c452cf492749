internal import Determinism

enum Limits {
  /// Unanswered handshakes after which a supervisor is addressed in protocol version 1. A single
  /// one may be a crash, and version 1 does not report the unit's conditions.
  static let ignoredHandshakes = 2

  /// The packets that may wait for vipguard to read, of up to 40 KiB each. The rules of 256 load
  /// balancers and the tickle ACKs of a failover each take fewer than 32.
  static let maxQueuedPackets = 256
  static let sendRetryInterval = TimeSpan.milliseconds(2)
}
