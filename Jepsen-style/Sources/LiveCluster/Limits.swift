/// Limits and thresholds for fault-injection runs against real processes.
enum Limits {
  /// The bytes that the proxy buffers per direction before it applies backpressure. Comparable to
  /// the kernel buffers of a high-latency link.
  static let proxyBufferBytes = 8 << 20
  /// The maximum peer frame size. Data that declares a greater length is forwarded unparsed.
  static let frameBytes = 32 << 20
  /// The delay for a simulated packet loss, in nanoseconds: Linux's minimum TCP retransmission
  /// timeout.
  static let retransmission: UInt64 = 200_000_000
  /// The delay of a reordered message, in nanoseconds. It is long enough for several others to
  /// overtake it.
  static let reorderDelay: UInt64 = 30_000_000
  /// One in this many lost frames resets its connection.
  static let lossesPerReset: UInt64 = 10
  /// The percentage of requests that must complete in time during the recovery period.
  static let minSuccessPercent = 99.0
  /// The latency limit for a request during the recovery period, in nanoseconds.
  static let responseTime: UInt64 = 2_000_000_000
  /// The maximum response size that `RawHTTPRequest` accepts.
  static let rawResponseBytes = 1 << 20
  /// A node that lags by this many nanoseconds must not report itself as ready.
  static let readyLag: UInt64 = 2_000_000_000
  /// The number of keys that one request of the `large` nemesis covers.
  static let largeRequestKeys = 100_000
  /// The longest event-loop iteration that one request may cause. Must be a bucket bound of
  /// `quoin_loop_turn_seconds`.
  static let maxIterationSeconds = 0.2
  /// How often an optimistic transaction is tried before it counts as contended.
  static let optimisticAttempts = 5
}
