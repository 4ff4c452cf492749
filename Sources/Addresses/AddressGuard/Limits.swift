import Determinism

/// vipguard's timeouts, intervals and size limits.
enum Limits {
  /// How long to wait for a response to an address conflict probe. Within one network segment, a
  /// response takes well under a millisecond. A response that misses the timeout is reported as a
  /// conflict after the address has been acquired.
  static let probeTimeout = TimeSpan.milliseconds(5)
  /// How long an unanswered probe counts as evidence that the address is unused. This is the
  /// longest expected time between a leader election and the new leader's claim of the address.
  static let probeValidity = TimeSpan.milliseconds(500)
  /// The times at which an address is announced, measured from its acquisition. The first
  /// announcement is immediate. The repeats are for switches that were still learning, switches
  /// that drop the first frame from a new port, and neighbor caches that lock an entry for a second
  /// after a change (net.ipv4.neigh.default.locktime).
  static let announcements: [TimeSpan] = [
    .zero, .milliseconds(50), .milliseconds(1100), .seconds(2), .seconds(5),
  ]
  /// The interval between announcements once the initial `announcements` schedule has ended. After
  /// a partition heals, neighbor caches are corrected within this time.
  static let announcementPeriod = TimeSpan.seconds(30)
  /// How often the holder probes for conflicts, so that they are reported within a second.
  static let conflictProbePeriod = TimeSpan.milliseconds(400)
  /// DEFEND_INTERVAL of RFC 5227: at most one defensive announcement per interval, so that two
  /// conflicting hosts do not flood the network.
  static let defendInterval = TimeSpan.seconds(10)
  /// How often a conflict with the same host is reported to kvnode.
  static let conflictReportInterval = TimeSpan.seconds(1)
  /// How many times vipguard re-adds an address that another program removes, counted per
  /// acquisition of the address. Two removals could be accidents, but a third indicates that a
  /// program removes it deliberately.
  static let reassertions = 3
  /// The listen(2) backlog: one kvnode, plus others that will be rejected.
  static let backlog: Int32 = 4
  /// The maximum number of tickle ACKs sent per event-loop iteration. Each costs up to 0.1 ms on a
  /// busy host, so a batch of a thousand could delay a lease renewal.
  static let ticklesPerIteration = 64
  /// The maximum number of queued tickle ACKs. It matches the number of TCP connections that a node
  /// tracks for an address's previous holder.
  static let maxPendingTickles = 16 * 1024
  /// How long an identical log line is suppressed.
  static let logRepeatInterval = TimeSpan.seconds(60)
  /// The maximum number of ready descriptors handled per event-loop iteration. It covers 256
  /// service addresses with three descriptors each, plus vipguard's own descriptors.
  static let descriptorsPerIteration = 1024
  /// The maximum number of events read from one source before the event loop moves on to the other
  /// sources.
  static let eventsPerIteration = 64
  /// The address conflict detection constants PROBE_NUM, PROBE_MIN and ANNOUNCE_WAIT of RFC 5227.
  /// The RFC's random delays are omitted, so that all nodes finish probing and become candidates at
  /// the same time.
  static let detectionProbes = 3
  static let detectionInterval = TimeSpan.seconds(1)
  static let detectionSilence = TimeSpan.seconds(2)
  /// How often vipguard checks that the nftables rules of an address still exist. The interval
  /// bounds how long deleted load balancer rules stay missing on the node that holds the address. A
  /// check costs up to four netlink requests.
  static let rulesCheck = TimeSpan.seconds(1)
  /// How many times an operation is retried when another program deletes the nftables table during
  /// the operation. A firewall reload flushes the ruleset once or twice. The limit ensures that
  /// continuous flushing cannot stop vipguard from serving its other addresses.
  static let flushRetries = 4
  /// How often vipguard checks that a systemd unit that it manages is still active.
  static let unitCheck = TimeSpan.seconds(1)
  /// A managed systemd unit is killed this long before its stop timeout expires, so that its
  /// processes have exited by the timeout.
  static let killAllowance = TimeSpan.milliseconds(500)
}
