/// Size limits and timeouts of the ClusterAdmin module.
enum Limits {
  /// How long `kvctl doctor` waits for a node to identify itself, and for its host checks. A run of
  /// the checks takes up to 3 s, and may have to wait for one that is in progress.
  static let nodeIdentifyTimeout = Duration.seconds(2)
  static let hostChecks = Duration.seconds(8)
  /// The timeout for read-only helper programs, such as journalctl or `kvnode --check-config`.
  static let reportTimeout = Duration.seconds(10)
  /// The maximum number of lines from each log in a `kvctl doctor --bundle` report.
  static let bundleLogLines = 2000
  /// The wait for a new address's first check result: the 4 s conflict probe, plus a margin.
  static let firstCheckWait = Duration.seconds(6)
  /// How long `setup` waits for a host in the same subnet to claim the new VIP.
  static let conflictProbe = Duration.milliseconds(200)
  /// How long `setup` looks for a Quoin node at a new cluster's VIP. This outlasts a failover, in
  /// which nobody holds the VIP: the longest election timeout, of the `wan` profile, is 4 s.
  static let vipOccupancyWindow = Duration.seconds(6)
  /// How long `setup` listens for members that connect to this machine's peer port: twice their
  /// longest reconnect delay.
  static let peerConnectionWindow = Duration.seconds(2)
  /// The pause between the probes of the VIP, and their timeout, which suffices for a busy node.
  static let vipOccupancyInterval = Duration.milliseconds(200)
  static let vipOccupancyTimeout = Duration.seconds(1)
  /// The ports of a node that was set up without `--client-port` and `--peer-port`.
  static let standardPorts: (client: UInt16, peer: UInt16) = (7379, 7380)

  /// The lease TTL of the cluster-wide lock that lets one node restart at a time (`RestartTurn`).
  static let restartLockTTL = Duration.seconds(60)
  /// How long a restart may be unsafe before it fails. A crashed peer recovers sooner than this.
  static let restartBlockedTimeout = Duration.seconds(15)
  /// How long the restart lock may be unavailable, as without a quorum, before a node restarts
  /// without it. Longer than an election.
  static let restartLockUnavailableTimeout = Duration.seconds(30)
  /// How long a restarted node may take to catch up. After that, its lock is left to expire.
  static let restartCatchUpTimeout = Duration.seconds(60)
  /// How long a restarted node that has caught up may take to become a standby for the VIP.
  static let restartStandbyTimeout = Duration.seconds(10)
  /// The offset between the nodes' deadlines for getting the restart lock. Five offsets plus the
  /// systemd unit's two-minute wait must stay below its `TimeoutStopSec`.
  static let restartDeadlineStagger = Duration.seconds(4)
  /// The length of a `RestartSlot`, and the part of it in which a restart may begin.
  static let restartSlotSeconds = 15
  static let restartSlotOpenSeconds = 4
  static let restartLockRequestTimeout = Duration.seconds(3)
  static let restartLockPollInterval = Duration.milliseconds(250)
  /// How long `setup --founders` waits for a founder that does not respond, and for the cluster.
  static let absentFounderTimeout = Duration.seconds(10)
  static let founding = Duration.seconds(45)

  /// The maximum number of snapshot bytes copied to an output stream per write.
  static let copiedBytes = 1 << 20
  /// How long `setup` waits for a new member to catch up. Catching up continues after the timeout.
  static let joinTimeout: Duration = .seconds(600)

  /// How long a membership plan waits for the nodes that it needs: enough for several status polls.
  static let planCheckTimeout = Duration.seconds(3)
  /// A site switch stops after this many failed leadership transfers that each cost an election.
  static let failedTransferElections = 5
  /// The timeout for querying which cluster holds the VIP, equal to the client's connect timeout.
  /// After a timeout, kvctl uses the local node, which forwards requests to the leader.
  static let vipCheckTimeout: Duration = .milliseconds(500)
  /// A host that accepts no connection for this long counts as unreachable. This allows for two
  /// lost packets.
  static let probeTimeout: Duration = .milliseconds(3500)
}
