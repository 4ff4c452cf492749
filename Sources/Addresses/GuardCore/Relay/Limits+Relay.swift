import Determinism

extension Limits {
  /// How long SYNs are blocked if kvnode neither releases nor resumes. A leader drains for at most
  /// 2.5 s.
  static let drainTimeout = TimeSpan.seconds(4)
  /// How long SYNs are held for a next holder. Clients have repeated theirs twice by then.
  static let successorTimeout = TimeSpan.seconds(3)
  /// Replaces `successorTimeout` when vipguard is exiting, because the wait delays its restart.
  static let successorTimeoutAtExit = TimeSpan.milliseconds(500)
  /// How long after the next holder's announcement SYNs are relayed. This covers those in flight,
  /// and those of a neighbor that sees only the second announcement.
  static let relayDuration = TimeSpan.milliseconds(100)
  /// The time that neighbors get to process an announcement. Until they have, they would send the
  /// rest of the handshake to the previous holder.
  static let relayDelay = TimeSpan.milliseconds(2)
  /// Captured SYNs are polled, so that a flood cannot decide how often the guard wakes.
  static let relayPollPeriod = TimeSpan.milliseconds(20)
  /// The pause between steps while SYNs are waiting, in which kvnode can run on a single core.
  static let relayStepPause = TimeSpan.milliseconds(1)
  /// Sending a SYN costs as much as sending a tickle ACK.
  static let relayedSYNsPerStep = ticklesPerIteration
  /// How many frames a handover captures, in about 2 MiB. This is twice the default listen backlog.
  static let capturedSYNs = 8192
}
