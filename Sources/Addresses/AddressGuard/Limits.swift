import Determinism

/// The times and bounds of the guard.
enum Limits {
  /// How long a conflict probe waits. A response on one segment takes well under a millisecond; a
  /// slower one is reported as a conflict after the claim.
  static let probeTimeout = TimeSpan.milliseconds(5)
  /// How long an unanswered probe stays valid: the longest expected gap between election and claim.
  static let probeValidity = TimeSpan.milliseconds(500)
  /// When a claim is announced, from its start: at once; again for a switch that was still
  /// learning, for one that drops the first frame of a new port, and for caches that lock an entry
  /// for a second after a change (net.ipv4.neigh.default.locktime).
  static let announcements: [TimeSpan] = [
    .zero, .milliseconds(50), .milliseconds(1100), .seconds(2), .seconds(5),
  ]
  /// And from then on: after a partition heals, caches are right within this time.
  static let announcementPeriod = TimeSpan.seconds(30)
  /// How often the holder probes for conflicts, so that they are reported within a second.
  static let conflictProbePeriod = TimeSpan.milliseconds(400)
  /// DEFEND_INTERVAL of RFC 5227: at most one defensive announcement per interval, so that two
  /// conflicting hosts do not flood the network.
  static let defendInterval = TimeSpan.seconds(10)
  /// How often a conflict with the same host is reported to kvnode.
  static let conflictReportInterval = TimeSpan.seconds(1)
  /// How often an address that somebody removes is put back during one claim: two could be
  /// accidents, a third is a program with another opinion.
  static let reassertions = 3
  /// The listen(2) backlog: one kvnode, plus others that will be rejected.
  static let backlog: Int32 = 4
  /// Each tickle ACK costs up to 0.1 ms on a busy host, so a batch of a thousand could make a
  /// renewal late.
  static let ticklesPerIteration = 64
  /// As many connections as a node tracks for the previous holder.
  static let maxPendingTickles = 16 * 1024
  /// How long an identical log line is suppressed.
  static let logRepeatInterval = TimeSpan.seconds(60)
  /// Enough for three descriptors for each of 256 service addresses, plus the guard's own.
  static let descriptorsPerIteration = 1024
  /// Events read from one source before the others are served.
  static let eventsPerIteration = 64
  /// PROBE_NUM, PROBE_MIN and ANNOUNCE_WAIT of RFC 5227. Without its random delays, so that all
  /// nodes become candidates together.
  static let detectionProbes = 3
  static let detectionInterval = TimeSpan.seconds(1)
  static let detectionSilence = TimeSpan.seconds(2)
  /// How often the nftables rules of an address are checked. A check costs up to four netlink
  /// requests, and this bounds how long a holder can lack its load balancer rules.
  static let rulesCheck = TimeSpan.seconds(1)
  /// Retries of an operation whose table disappears under it. A firewall reload flushes once or
  /// twice; a program that flushes continuously must not keep the guard from its other addresses.
  static let flushRetries = 4
  /// How often a managed unit is checked.
  static let unitCheck = TimeSpan.seconds(1)
  /// A unit is killed this long before its stop timeout ends, so that it is gone by then.
  static let killAllowance = TimeSpan.milliseconds(500)
}
