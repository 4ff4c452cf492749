import Determinism

/// vipguard's timeouts, intervals and size limits.
enum Limits {
  /// Bounds the CPU time and log lines spent on a program that keeps deleting the routing filter.
  static let routingRepairPauseMicroseconds: UInt32 = 100_000

  /// The maximum bytes of replies queued for a kvnode that is not reading. Status reports for 256
  /// addresses take 25 to 550 kB a second, and systemd's watchdog restarts a kvnode after 10 s.
  static let unsentBytes = 8 << 20
  /// How soon to retry sending to a socket that was full.
  static let sendRetry = TimeSpan.milliseconds(10)
  /// How long one socket's requests are handled before the others get their turn. The VIP's lease
  /// can be as short as 80 ms.
  static let socketTimeSlice = TimeSpan.milliseconds(2)
  /// The listen(2) backlog: one kvnode, plus others that will be rejected.
  static let backlog: Int32 = 4
  /// The maximum number of ready descriptors handled per event-loop iteration. It covers all
  /// of vipguard's own.
  static let descriptorsPerIteration = 1024
  /// The maximum number of events read from one source before the event loop moves on to the other
  /// sources.
  static let eventsPerIteration = 64
}
