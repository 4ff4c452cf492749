package import Determinism

/// The randomized parameters of one simulation run (swarm testing), derived from its seed. The
/// ranges follow the fault model:
///
/// - Nodes: 1-7 voters, and 0-2 spares that join and leave.
/// - One-way delay: at least 0-30 ms, plus a mean of 1-100 ms; ten times that for 1 % of messages.
/// - Messages: 0-30 % lost, 0-50 % duplicated, optionally reordered, held for up to 5 s.
/// - Reconnection: after up to 100 ms or 1 s.
/// - Partitions: any `PartitionShape`, one-way or two-way. The `coup` fault heals the network, then
///   isolates the leader in a minority.
/// - Power loss: 80-100 % of unsynced writes are lost or torn, between or within sectors.
/// - Corruption (bit flips, misdirected writes, stale or unreadable sectors): 0-10 % of sectors at
///   a time, always leaving one intact copy.
/// - Write and sync errors: the next operation fails once.
/// - Disk stalls: up to 2 s. Ineffective syncs, full disks, memory exhaustion and pauses: up to 3
///   s.
/// - Snapshot I/O: up to 100 times slower than the log, per machine.
/// - Clocks: wall clock jumps of ± 262 s, boot clock drift of up to 5 %.
/// - Wiped disks: up to 30 % of restarts.
/// - Old data directories: restored on one node, while all others have its data.
/// - Lease reads: on no, some or all nodes, if clock drift is within bounds.
/// - Large requests: in one seed of eight, 100 puts or 400 keys per command.
/// - Feature level: usually the newest, otherwise the previous one, or the stored data of any
///   earlier.
/// - Witness: none, or one of three or more voters.
/// - Service addresses: 0, 2 or 6, optionally with a group, a managed unit, a failing hook and
///   load balancers.
/// - Hosts: interference with rules, interfaces, sysctls, daemons and units, for up to 10 s.
/// - Users: none, or several with constantly changing permissions.
/// - Clients: 4-16, with retries, timeouts, unknown outcomes and sessions.
package struct SwarmConfiguration: Hashable, Sendable {
  package var nodes: Int
  /// The number of extra machines with empty disks, available to join the cluster.
  package var spares: Int
  /// The heartbeat interval. The next two properties are the minimum and maximum election timeout.
  package var heartbeat: TimeSpan
  package var minElectionTimeout: TimeSpan
  package var maxElectionTimeout: TimeSpan

  // The minimum and mean one-way network delay.
  package var minDelay: TimeSpan
  package var delayMean: TimeSpan
  /// The number of Raft messages lost per thousand. Client requests forwarded between nodes are not
  /// dropped individually: they travel over streams, where loss appears as a broken connection.
  package var lossPerMille: UInt64
  package var copyPerMille: UInt64
  package var reorders: Bool
  /// The maximum delay before reconnecting.
  package var maxRedialDelay: TimeSpan

  // The mean duration of a disk sync.
  package var syncMean: TimeSpan
  /// For each machine, the factor by which snapshot reads and writes are slower than log I/O.
  package var snapshotFactors: [UInt64]
  package var segmentBytes: Int
  package var reserveBytes: Int
  /// The percentage of unsynced writes that a power loss drops or tears.
  package var tearPercent: UInt64
  /// Whether a torn sector may hold both old and new bytes.
  package var tearsSectors: Bool
  /// Sectors per thousand that one corruption fault damages.
  package var decayPerMille: UInt64
  /// The percentage of restarts that begin with an empty disk.
  package var reformatPercent: UInt64

  /// The duration of one event-loop iteration. Inputs that arrive meanwhile are batched into the
  /// next.
  package var turnEvery: TimeSpan

  // Per-node Raft size limits, set low enough that a short simulation run reaches them.
  package var appendBytes: Int
  package var appendsInFlight: Int
  package var tailBytes: Int
  package var markEntries: UInt64
  package var chunkBytes: Int

  /// Whether the virtual IP is on a network interface and managed by the vipguard helper. If false,
  /// it is a loopback socket.
  package var hasGuards: Bool

  /// Parts per million by which boot clocks may run fast or slow.
  package var maxDrift: UInt64

  /// Which nodes offer lease reads.
  package var leaseReads: LeaseReadMode

  // The number of simulated clients.
  package var clients: Int
  package var operationsPerSecond: UInt64
  package var keys: UInt64
  package var clientTimeout: TimeSpan
  package var sessionsPerMille: UInt64

  /// The duration of the simulation phase in which faults are injected.
  package var safety: TimeSpan
  /// The mean interval between faults, or nil if none are injected.
  package var faultEvery: TimeSpan?
  /// The classes of faults this seed uses, with their weights.
  package var weights: FaultWeights
  /// Whether to run the stable-leader phase after fault injection ends. That phase heals all nodes,
  /// waits for them to converge, and then disables elections. The leader must then bring all
  /// followers up to date after further writes.
  package var keepsLeader: Bool
  /// The number of keys that large requests cover, or 0 for no large requests.
  package var manyKeys: UInt64
  /// The number of watch clients.
  package var watchers: Int
  /// The feature level (cluster-wide behavior version) at which the cluster starts, and whether it
  /// is raised during the simulation.
  package var levels: FeatureLevelScenario
  /// The number of service addresses (additional floating IPs). They require the vipguard helper.
  package var services: Int
  /// Whether authentication is enabled, with permissions that change throughout the run.
  package var hasUsers: Bool
  /// Whether the first service address has an address group and a systemd unit, and the second has
  /// a hook command. Two of the others are then load balancers.
  package var hasServiceOptions = false
  /// The index of the witness node, or nil if there is none. A witness votes, but never holds a
  /// floating IP, and transfers leadership to another node if it is elected.
  package var witness: Int?
  /// The mean interval between interferences with the hosts, or nil if there are none.
  package var hostFaultEvery: TimeSpan?
  /// Whether the run ends with the slow checks of hosts at rest and of a reported standby.
  package var examinesHosts = false
  /// Whether the operator pins service addresses.
  package var pinsAddresses = false
  /// Whether there are also addresses that need no quorum.
  package var electsHolders = false
  /// For the IPv4 and the IPv6 address that have load balancers.
  package var balancers = [BalancerVariant(), BalancerVariant()]

  /// Whether clients set quotas, and nodes have a memory reserve and load little of their log.
  package private(set) var limitsClients = false
  /// Whether clean-up jobs delete, replace and truncate the files of running nodes.
  package private(set) var deletesFiles = false
  package private(set) var makesBackups = false

  package init(_ profile: FaultProfile, nodes: Int, _ random: inout SeededRandom) {
    self.nodes = nodes
    spares = profile.hasMembershipChanges ? [0, 1, 2].pick(&random) : 0
    let (interval, minTimeout, maxTimeout) =
      [(50, 300, 600), (50, 300, 600), (10, 80, 160), (100, 500, 1000)].pick(&random)
      as (UInt64, UInt64, UInt64)
    heartbeat = .milliseconds(interval)
    minElectionTimeout = .milliseconds(minTimeout)
    maxElectionTimeout = .milliseconds(maxTimeout)
    let isNetworkBad = profile.hasNetworkFaults && profile != .hosts && random.chance(3, in: 4)
    minDelay = isNetworkBad ? .milliseconds([0, 1, 5, 30].pick(&random)) : .microseconds(100)
    delayMean = isNetworkBad ? .milliseconds([1, 5, 30, 100].pick(&random)) : .microseconds(200)
    lossPerMille = isNetworkBad ? [0, 0, 10, 50, 300].pick(&random) : 0
    copyPerMille = isNetworkBad ? [0, 0, 50, 500].pick(&random) : 0
    reorders = isNetworkBad && random.chance(2, in: 3)
    maxRedialDelay = .milliseconds(isNetworkBad ? [100, 1000].pick(&random) : 100)
    syncMean = .microseconds([200, 1000, 5000, 20_000].pick(&random))
    let slowest = [1, 5, 100].pick(&random) as UInt64
    snapshotFactors = (0..<nodes + spares).map { _ in random.chance(1, in: 2) ? 1 : slowest }
    segmentBytes = [16 << 10, 32 << 10, 128 << 10].pick(&random)
    reserveBytes = [0, 64 << 10].pick(&random)
    tearPercent = [80, 90, 100].pick(&random)
    tearsSectors = random.chance(2, in: 3)
    decayPerMille = [0, 1, 10, 100].pick(&random)
    reformatPercent = profile.includes(.reformat) ? [0, 0, 10, 30].pick(&random) : 0
    turnEvery = .microseconds([0, 50, 200, 1000].pick(&random))
    appendBytes = [100, 1000, 1 << 20].pick(&random)
    appendsInFlight = [1, 4, 64].pick(&random)
    tailBytes = [0, 1000, 16 << 10].pick(&random)
    markEntries = [8, 20, 100, 400, 100_000].pick(&random)
    chunkBytes = [700, 4096, 256 << 10].pick(&random)
    maxDrift = profile.hasClockFaults ? [0, 0, 9900, 50_000].pick(&random) : 0
    hasGuards = random.chance(3, in: 4)
    clients = Int([4, 8, 16].pick(&random) as UInt64)
    operationsPerSecond = 100
    keys = [1, 3, 8].pick(&random)
    clientTimeout = .milliseconds([300, 1000, 3000].pick(&random))
    sessionsPerMille = [0, 300, 1000].pick(&random)
    safety = .seconds([5, 10, 20].pick(&random))
    faultEvery = profile == .calm ? nil : .milliseconds([100, 400, 1500].pick(&random))
    weights = FaultWeights(profile, &random)
    // Draw the remaining options from a copy of the random generator, so that they do not shift the
    // random sequence of existing seeds.
    var copy = random
    var separateRandom = copy.split()
    leaseReads =
      maxDrift > Self.driftBound ? .none : [.none, .none, .all, .some].pick(&separateRandom)
    weights.drawSeparateWeights(profile, &separateRandom)
    keepsLeader = profile != .calm && separateRandom.chance(1, in: 3)
    manyKeys = separateRandom.chance(1, in: 8) ? 400 : 0
    watchers = Int([0, 2, 4].pick(&separateRandom) as UInt64)
    levels = [.newest, .newest, .newest, .newest, .newest, .stored, .raised, .raised].pick(
      &separateRandom)
    if profile == .upgrades { levels = .stored }
    let addressCount = [0, 0, 2, 6].pick(&separateRandom) as UInt64
    // The fault-free `calm` profile gets no service addresses (floating IPs), because enabling them
    // also injects faults: vipguard helper crashes and node drains.
    services = hasGuards && profile != .calm ? Int(addressCount) : 0
    hasUsers = profile != .calm && separateRandom.chance(1, in: 4)
    drawRoles(profile, &separateRandom)
    drawHostFaults(profile, &separateRandom)
    (limitsClients, deletesFiles) = (profile == .quotas, profile == .files)
    makesBackups = profile == .backups
    balancers = balancers.map { _ in BalancerVariant(&separateRandom) }
    pinsAddresses = services > 0 && separateRandom.chance(1, in: 3)
    electsHolders = profile == .hosts && levels == .newest && !separateRandom.chance(1, in: 2)
  }

  private mutating func drawHostFaults(_ profile: FaultProfile, _ random: inout SeededRandom) {
    if profile == .hosts {
      (hasGuards, examinesHosts, levels, manyKeys, watchers) = (true, true, .newest, 0, 0)
      (services, hasServiceOptions) = ([2, 2, 6].pick(&random), random.chance(7, in: 8))
      (clients, operationsPerSecond, safety) = (4, 10, .seconds(20))
      faultEvery = random.chance(1, in: 2) ? nil : .milliseconds([1500, 4000].pick(&random))
    }
    // A new service address is probed for 4 s before its first claim.
    if services > 0 { safety = safety + .seconds(4) }
    guard hasGuards, profile.hasHostFaults, profile == .hosts || random.chance(1, in: 2) else {
      return
    }
    hostFaultEvery = .milliseconds([300, 1000, 2500].pick(&random))
    if services > 0, random.chance(1, in: 6), levels == .newest { levels = .previous }
  }

  private mutating func drawRoles(_ profile: FaultProfile, _ random: inout SeededRandom) {
    hasServiceOptions = services > 0 && random.chance(1, in: 2)
    // The fault-free `calm` profile has no witness: a witness that wins the first election
    // transfers leadership, which causes an extra election.
    if nodes >= 3, profile != .calm, random.chance(1, in: 4) {
      witness = Int(random.below(UInt64(nodes)))
    }
  }

  /// The maximum clock drift under which leases are safe, in parts per million (1 %).
  static let driftBound: UInt64 = 10_000
}

/// Which simulated nodes serve lease reads. With `some`, each node enables them at random whenever
/// its process starts.
package enum LeaseReadMode: Hashable, Sendable {
  case none, all, some
}

/// The feature level that a simulated cluster starts at, and whether it is upgraded.
package enum FeatureLevelScenario: Hashable, Sendable {
  /// The cluster starts at the newest feature level.
  case newest
  /// The cluster stays at the previous release's level, as it does until an operator raises it.
  case previous
  /// The previous release runs the cluster, which gets a rolling upgrade under load.
  case raised
  /// The nodes start from logs of one of the levels that only stored data has.
  case stored
}
