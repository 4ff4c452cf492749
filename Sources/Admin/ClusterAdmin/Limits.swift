/// Size limits and timeouts of the ClusterAdmin module.
enum Limits {
  /// How long `kvctl doctor` waits for a node to identify itself, and for its checks. Those take up
  /// to 3 s, after any that are already running.
  static let hostLookup = Duration.seconds(2)
  static let hostChecks = Duration.seconds(8)
  /// How long a program that only reports something may run.
  static let reportTimeout = Duration.seconds(10)
  /// The most lines of one log in a bundle.
  static let bundleLogLines = 2000
  /// The wait for a new address's first check result: the 4 s conflict probe, plus a margin.
  static let firstCheckWait = Duration.seconds(6)
  /// How long `setup` waits for a host in the same subnet to claim the new VIP.
  static let conflictProbe = Duration.milliseconds(200)
  /// How long `setup` looks for a Quoin node at a new cluster's VIP. This outlasts a failover, in
  /// which nobody holds the VIP: the longest election timeout, of the `wan` profile, is 4 s.
  static let vipOccupancyWindow = Duration.seconds(6)
  /// How long it listens for members that dial this machine: twice their longest reconnect delay.
  static let peerCallWindow = Duration.seconds(2)
  /// The pause between the probes of the VIP, and their timeout, which suffices for a busy node.
  static let vipOccupancyInterval = Duration.milliseconds(200)
  static let vipOccupancyTimeout = Duration.seconds(1)
  /// The ports of a node that was set up without `--client-port` and `--peer-port`.
  static let standardPorts: (client: UInt16, peer: UInt16) = (7379, 7380)

  /// How long a turn to restart outlasts the last process that renews it.
  static let turnLifetime = Duration.seconds(60)
  /// How long an obstacle must last to fail a restart. A crashed node is back sooner.
  static let turnObstacle = Duration.seconds(15)
  /// How long a cluster must grant no turn before a restart goes on. An election is shorter.
  static let turnWithoutQuorum = Duration.seconds(30)
  /// How long a restarted node may take to catch up before its turn is left to expire.
  static let turnRecovery = Duration.seconds(60)
  /// How much of that it may take to become a standby for the VIP.
  static let turnStandby = Duration.seconds(10)
  /// Five of these after the unit's two minutes stay below its `TimeoutStopSec`.
  static let turnStagger = Duration.seconds(4)
  static let turnRequest = Duration.seconds(3)
  static let turnPollInterval = Duration.milliseconds(250)
  /// How long `setup --founders` waits for a founder that does not respond, and for the cluster.
  static let absentFounder = Duration.seconds(10)
  static let founding = Duration.seconds(45)

  /// The maximum number of snapshot bytes copied to an output stream per write.
  static let copiedBytes = 1 << 20
  /// How long `setup` waits for a new member to catch up. Catching up continues after the timeout.
  static let joinTimeout: Duration = .seconds(600)

  /// How long a membership plan waits for the nodes that it needs. It covers several statuses.
  static let planCheckTimeout = Duration.seconds(3)
  /// A site switch stops after this many leadership transfers that deposed the leader in vain.
  static let failedTransferElections = 5
  /// The timeout for querying which cluster holds the VIP, equal to the client's connect timeout.
  /// After a timeout, kvctl uses the local node, which forwards requests to the leader.
  static let vipCheck: Duration = .milliseconds(500)
  /// A host that accepts no connection for this long counts as unreachable. This allows for two
  /// lost packets.
  static let probeTimeout: Duration = .milliseconds(3500)
  /// The lifetime of kvctl's self-issued client certificate, in seconds. Its expiry closes the
  /// connection, so it must outlast a transfer or a wait for a lock. Its key is never stored.
  static let certificateLifetime: Double = 30 * 86_400
  /// The maximum age, in seconds, at which kvctl still uses its self-issued client certificate for
  /// new connections.
  static let certificateReuse: Double = 60
}
