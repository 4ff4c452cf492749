/// Limits and thresholds for fault-injection runs against real processes.
enum Limits {
  /// The maximum number of bytes that the proxy buffers per direction before it applies
  /// backpressure. Comparable to the kernel buffers of a high-latency link.
  static let proxyBufferBytes = 8 << 20
  /// The maximum size of a peer protocol frame. If a frame header declares a greater length, the
  /// proxy forwards the data without parsing it.
  static let frameBytes = 32 << 20
  /// The delay for a simulated packet loss, in nanoseconds: Linux's minimum TCP retransmission
  /// timeout.
  static let retransmission: UInt64 = 200_000_000
  /// The delay of a reordered message, in nanoseconds. It is long enough for several others to
  /// overtake it.
  static let reorderDelay: UInt64 = 30_000_000
  /// On average, the proxy resets the connection once per this many simulated frame losses.
  static let lossesPerReset: UInt64 = 10
  /// The maximum request latency after all faults are healed, in nanoseconds.
  static let responseTime: UInt64 = 2_000_000_000
  /// A client timeout that does not end a request before `responseTime`. The client asks the server
  /// to give up after three fifths of it.
  static let longClientTimeout = Duration.nanoseconds(responseTime) * 7 / 4
  /// A `KeyValueClient` exchanges its password for a token at a request this long after its first.
  static let clientLoginDelay = Duration.milliseconds(500)
  /// The maximum response size that `RawHTTPRequest` accepts.
  static let rawResponseBytes = 1 << 20
  /// The maximum replication lag of a node that reports itself as ready, in nanoseconds.
  static let readyLag: UInt64 = 2_000_000_000
  /// The number of keys that the large-request fault (`NemesisKind.large`) deletes or compares in a
  /// single request.
  static let largeRequestKeys = 100_000
  /// The longest event-loop iteration that one request may cause. Must be a bucket bound of
  /// `quoin_loop_turn_seconds`.
  static let maxIterationSeconds = 0.2
  /// The maximum number of attempts for an optimistic transaction before it is recorded as failed
  /// due to contention.
  static let optimisticAttempts = 5
  /// The maximum number of requests for a leadership transfer in one failover round.
  static let transferAttempts = 3
  /// How long status may contradict what clients see, and a container may miss a moved address.
  static let statusLag = Duration.seconds(5)
  /// The same, for a fault that only probes can show.
  static let probeLag = Duration.seconds(10)
  /// How long an address may be unreachable while a standby is reported: the status lag, a
  /// sublease, a unit's stop timeout, and as much again as the lag for the unit to start.
  static let takeoverTime = Duration.seconds(15)
  /// How long service may take to return after a fault has ended.
  static let healingTime = Duration.seconds(30)
  /// How long a node may take to be a standby again. A node whose unit failed backs off first.
  static let standbyRecoveryTime = Duration.seconds(150)
  /// The share of one core that an idle kvnode and its guard must stay below.
  static let idleProcessorPercent = 5.0
  /// The leader needs more, most of all when it holds every address. These limits
  /// catch regressions from the figures measured on 2 GHz cores.
  static let idleLeaderPercent = 12.0
  static let idleSoleHolderPercent = 19.0
  /// The rates that a host at rest must stay below. ARP inspection counts unicast frames too, and
  /// disables a switch's port at 15 a second.
  static let idleARPFramesPerSecond = 15.0
  static let idleBroadcastsPerSecond = 10.0
}
