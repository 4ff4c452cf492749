internal import Determinism

enum Limits {
  /// The packets that may wait for vipguard to read, of up to 40 KiB each. The rules of 256 load
  /// balancers and the tickle ACKs of a failover each take fewer than 32.
  static let maxQueuedPackets = 256
  static let sendRetryInterval = TimeSpan.milliseconds(2)
}
