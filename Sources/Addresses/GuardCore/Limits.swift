import Determinism

/// The guard's timeouts, intervals and size limits.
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
  /// a partition heals, neighbor caches are corrected within this time, up to 100 addresses.
  static let announcementPeriod = TimeSpan.seconds(30)
  /// How long after another host's probe a service address is announced. By then, the prober has
  /// removed its copy, and neighbor caches accept another change. This also limits the rate.
  static let announcementAfterProbe = TimeSpan.milliseconds(1100)
  /// DEFEND_INTERVAL of RFC 5227: at most one defensive announcement per interval, so that two
  /// conflicting hosts do not flood the network.
  static let defendInterval = TimeSpan.seconds(10)
  /// How often a conflict with the same host is reported to kvnode.
  static let conflictReportInterval = TimeSpan.seconds(1)
  /// The maximum number of tickle ACKs sent per event-loop iteration. Each costs up to 0.1 ms on a
  /// busy host, so a batch of a thousand could delay a lease renewal.
  static let ticklesPerIteration = 64
  /// The maximum number of queued tickle ACKs. It matches the number of TCP connections that a node
  /// tracks for an address's previous holder.
  static let maxPendingTickles = 16 * 1024
  /// How long an identical log line is suppressed.
  static let logRepeatInterval = TimeSpan.seconds(60)
  /// The address conflict detection constants PROBE_NUM, PROBE_MIN and ANNOUNCE_WAIT of RFC 5227.
  /// The RFC's random delays are omitted, so that all nodes finish probing and become candidates at
  /// the same time.
  static let detectionProbes = 3
  static let detectionInterval = TimeSpan.seconds(1)
  static let detectionSilence = TimeSpan.seconds(2)
  /// The host-wide gap between periodic announcements. At two frames each, no second has more than
  /// eight. Switches with ARP inspection disable a port at 15.
  static let announcementSpacing = TimeSpan.milliseconds(300)
  /// How many distinct lines are remembered for suppression: a few for each channel.
  static let suppressedLogLines = 1024
  /// Maximum number of channels: the VIP and 256 service addresses, doubled for replacements.
  static let channels = 514
  /// Maximum connections. kvnode uses one, but may reconnect before vipguard sees the old one
  /// close.
  static let sockets = 8
  /// How many addresses' terms are remembered before those without a channel are forgotten.
  static let rememberedTerms = 4096
  /// The shortest gap between observations that events cause, so that a busy routing daemon cannot
  /// keep the guard busy too.
  static let observationSpacing = TimeSpan.milliseconds(50)
  /// How often to look for leftovers when no event suggests any.
  static let leftoverPeriod = TimeSpan.seconds(2)
  /// How long a loop over channels may run before requests are read again. The VIP's lease can be
  /// as short as 80 ms.
  static let timeSlice = TimeSpan.milliseconds(2)
  /// How many addresses one step adds or removes, so that lease renewals are not delayed.
  static let addressesPerStep = 32
  /// How many load balancers one step installs or removes. Installing one takes 4 to 12 ms.
  static let balancersPerStep = 1
  /// How long after a release its rules and flows are deleted, and how soon a failure is retried.
  /// Deleting is slow, and must not compete with the failover.
  static let cleanupDelay = TimeSpan.milliseconds(100)
  /// How long a released load balancer keeps the full fence: until neighbors have seen the next
  /// holder's third announcement. A packet that this host routed meanwhile would be tracked without
  /// translation, and its connection would be reset when the address moves back.
  static let balancerFenceDelay = TimeSpan.milliseconds(1500)
  /// How many cleanup steps an exiting guard takes, enough for 256 load balancers and a large
  /// connection tracking table.
  static let cleanupStepsAtExit = 1024
  /// How often in a row the rules are rewritten. A firewall reload flushes them once or twice.
  static let rewriteAttempts = 4
  /// The rate limit for reinstalling the rules. More than five flushes a second are not reloads.
  static let ruleRepairs = RepairBudget(repairs: 10, per: .seconds(2))
  /// Three removals of an address could be accidents; more indicate a program that insists.
  static let addressRepairs = RepairBudget(repairs: 3, per: .seconds(10))
  /// Each change of a forwarding sysctl flushes the kernel's route cache.
  static let sysctlRepairs = RepairBudget(repairs: 3, per: .seconds(4))
  /// How long the guard reports a failed or abandoned repair before it tries again. This gives the
  /// leader time to move the address.
  static let repairPause = TimeSpan.seconds(2)
  /// How many neighbors' routes are tried, since a single one may have a host route of its own.
  static let routeSamples = 3
  /// How many interface names an error message lists.
  static let listedInterfaces = 8

  // MARK: Elections

  /// The most other hosts that an election remembers. Heartbeats are no more trusted than ARP.
  static let candidates = 64
  /// How long a holder takes no new connections before a planned release, as kvnode's does.
  static let handoverDrain = TimeSpan.milliseconds(50)
  /// How long a holder that nothing checks stays beside a healthy standby. It covers a restart of
  /// kvnode, and kvnodes that all fail or all return within seconds of each other.
  static let doubtfulHold = TimeSpan.seconds(5)

  // MARK: Flow copies

  /// How often a holder counts its connections and sends its flow copy.
  static let scanPeriod = TimeSpan.seconds(1)
  /// The shortest gap between the scans that rule changes cause.
  static let scanSpacing = TimeSpan.milliseconds(100)
  /// Scans take at most a tenth of the time. A large table is scanned less often.
  static let scanTimeDivisor: UInt64 = 10
  /// How far ahead of `scanTimeDivisor`'s schedule a rule change may start a scan.
  static let maxScanAdvance = TimeSpan.seconds(5)
  /// The most time charged for one scan step. A longer step was preempted or frozen.
  static let maxChargedScanStep = TimeSpan.milliseconds(50)
  /// The pause between steps, in which kvnode can run even on a single core.
  static let scanStepPause = TimeSpan.milliseconds(1)
  /// The longest pause between scans, so that a standby's copy is replaced well before it expires.
  static let maxScanPause = TimeSpan.seconds(30)
  /// How long a standby keeps a copy of the holder's connections. It outlasts `maxScanPause` plus a
  /// failover that waits for the longest stop timeout, 60 s.
  static let flowCopyLifetime = TimeSpan.seconds(120)
  /// The memory for all addresses' copies: 780,000 IPv6 flows, or 1.7 million with IPv4.
  static let flowCopyBytes = 32 << 20
  /// How often in a row an empty copy is sent. A standby that misses all lets its copy expire.
  static let emptyCopyRepeats = 5
  /// The longest time for which restoring copied connections may delay serving the address.
  static let restoreTimeout = TimeSpan.seconds(1)

  // MARK: Former holds and paths

  /// How long another host must have answered for an address before its former holder removes the
  /// fence. Neighbor entries that missed every announcement have failed by then.
  static let formerHolderFenceDuration = TimeSpan.seconds(120)

  /// The longest gap in the other host's announcements that does not restart
  /// `formerHolderFenceDuration`. A holder of 256 addresses announces each every 77 s.
  static let maxForeignAnnouncementGap = TimeSpan.seconds(100)

  /// The requests of one check of a path, and the wait after each.
  static let pathAttempts = 4
  static let pathAttemptInterval = TimeSpan.milliseconds(600)

  /// The rate limit for path checks' broadcasts. With announcements, they stay under ten a second.
  static let pathBroadcasts = RepairBudget(repairs: 1, per: .milliseconds(500))

  /// How many other hosts one check tries, and how many such hosts' replies are listened for.
  static let maxReferenceNeighbors = 4
  static let watchedNeighbors = 32

  /// How long a gateway's reply counts for later checks. Routers limit the rate of ARP.
  static let gatewayReplyValidity = TimeSpan.milliseconds(1500)
}
