internal import Determinism

enum Limits {
  /// How long the hook of an address that needs no quorum waits for its record to be written.
  static let hookRecordTimeout = TimeSpan.milliseconds(500)
  /// The local ports of checks from a load balancer's source address. They lie below clients' usual
  /// ephemeral ports: after a takeover, a check would reset an idle connection with the same port.
  static let checkPorts = 24576..<28672
  static let checkPortAttempts = 8
  /// How much of a failed check's last line is kept. Every report to the leader repeats it.
  static let checkOutputBytes = 200
  /// How much of a file in /proc is read. It holds a process's state, or the start of its command.
  static let processFileBytes = 1024

  /// The packets that may wait for vipguard to read, of up to 40 KiB each. The rules of 256 load
  /// balancers and the tickle ACKs of a failover each take fewer than 32.
  static let maxQueuedPackets = 256
  static let sendRetryInterval = TimeSpan.milliseconds(2)
}
