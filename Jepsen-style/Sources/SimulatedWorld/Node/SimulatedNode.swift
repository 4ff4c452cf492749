internal import Determinism
internal import Faults
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes
internal import Replica
internal import SimulatedHosts
internal import SimulatedStorage
internal import WriteAheadLog

/// A simulated host. Its disk and clocks outlive its process.
final class SimulatedNode {
  let nodeIndex: Int
  let id: NodeID
  let disk: SimulatedDisk
  /// Identifies the disk. A different disk under the same node ID counts as a different voter.
  var incarnation: DiskIncarnation
  var clock: NodeClock
  /// Nil unless the node makes backups.
  var backupVolume: BackupVolume?
  var process: NodeProcess?
  /// Incremented at every start and exit, so that events for an earlier process are ignored.
  var runID = 0
  /// Whether the machine has lost power since its last start.
  var lostPower = false
  var pausedUntil: Instant?
  /// Events deferred while the process is suspended.
  var backlog: [SimulationEvent] = []
  var stalledUntil = Instant(nanoseconds: 0)
  /// Added to every disk operation of a degraded node.
  var syncDelay = TimeSpan.zero
  var batchStart = Instant(nanoseconds: 0)
  var syncEnd = Instant(nanoseconds: 0)
  /// The completions that a hung disk withholds. Nil unless the disk hangs.
  var hungDiskEvents: [SimulationEvent]?
  /// The last synced log position, which must survive restarts.
  var synced = LogPosition.origin
  /// The first index that was being overwritten when the process crashed. Recovery may find either
  /// the old or the new entries.
  private(set) var replacedFrom: LogIndex?
  /// The durable entries when the process last ended.
  private var logAtExit: DurableLogTracker?
  var hardState = HardState.blank
  /// The node's vote in each term, across restarts. It must never vote twice in a term (pitfall 2).
  var votes = SortedMap<Term, NodeID>()
  /// The terms in which a former disk has voted. The configuration identifies a voter by its disk,
  /// so the new one may vote in them once it has been admitted.
  var termsOfFormerDisks: [Term] = []
  /// Nil for a witness, and if the VIP is a loopback socket.
  var host: SimulatedHost?
  /// The highest index acknowledged to each term's leader, across restarts.
  var acknowledged = SortedMap<Term, LogIndex>()
  var contacts = PeerContactTracker()
  /// For each ID of a client request forwarded to the leader, the `runID` of the process that used
  /// the ID.
  var forwarded: [UInt64: Int] = [:]
  /// The highest applied index exposed to clients, across restarts and disk replacements.
  var served = LogIndex.zero
  /// When the process crashed or was suspended, or nil if it is running.
  var unresponsiveSince: Instant?
  var isPermanentlyDown = false
  /// A crash to inject during the next storage operation.
  var pendingCrash: CrashKind?
  /// Disk corruption to apply at the next start.
  var pendingCorruption: [SectorCorruption] = []
  /// Whether the disk lost synced data, and so must be replaced with an empty one.
  var mustReplaceDisk = false
  /// Where the log ended before the data directory was restored from an older copy. Nil if no
  /// copy was restored, or if the disk has since been given a new ID (incarnation).
  private(set) var logEndBeforeRollback: LogPosition?
  /// The configuration in effect when the process last exited.
  var lastConfiguration: MembershipAtLogIndex?
  /// The highest feature level that the node's binary supports. An upgrade takes effect at the next
  /// start.
  var supportedLevel = FeatureLevel.newest
  var nextSupportedLevel: FeatureLevel?
  /// A copy of the data directory, taken at an earlier start.
  var oldCopy: DataDirectoryCopy?

  init(nodeIndex: Int, id: NodeID, clock: NodeClock, disk: SimulatedDisk) {
    self.nodeIndex = nodeIndex
    self.id = id
    self.clock = clock
    self.disk = disk
    incarnation = DiskIncarnation(id.number)
  }

  var isUp: Bool { process != nil }

  var isDiskDegraded: Bool { syncDelay > .zero || hungDiskEvents != nil }

  /// Whether restoring a copy has removed entries that were once synced, while the disk still has
  /// the same ID (incarnation).
  var isRolledBack: Bool {
    guard let logEndBeforeRollback else { return false }
    return (process?.storage.synced ?? synced) < logEndBeforeRollback
  }

  var logEnd: LogPosition { process?.view.last ?? .origin }

  /// Whether a pending or interrupted write overwrites the entry at `index`. If so, the entry may
  /// not survive a crash even though it was synced.
  func isReplacing(_ index: LogIndex) -> Bool {
    let first = min(replacedFrom ?? LogIndex(.max), process?.storage.replacing ?? LogIndex(.max))
    return first <= index
  }

  /// Forgets which data the simulator expects to find on this node's disk. Called after the disk is
  /// replaced.
  func resetDurableState() {
    synced = .origin
    replacedFrom = nil
    hardState = .blank
    termsOfFormerDisks = Array(votes.keys)
    lastConfiguration = nil
    logEndBeforeRollback = nil
  }

  /// Records that `copy` was restored, so that the simulator expects the disk to hold only the
  /// data that was durable when the copy was taken.
  func rollBack(to copy: DataDirectoryCopy, from logEnd: LogPosition) {
    logEndBeforeRollback = max(logEnd, logEndBeforeRollback ?? logEnd)
    synced = copy.synced
    replacedFrom = nil
    hardState = copy.hardState
    votes = SortedMap()
    acknowledged = SortedMap()
  }

  /// The machine as an image of its disk would bring it back, with what must be found there.
  func image() -> SimulatedNode {
    let copy = SimulatedNode(nodeIndex: nodeIndex, id: id, clock: clock, disk: disk.copy())
    (copy.incarnation, copy.synced, copy.hardState) = (incarnation, synced, hardState)
    (copy.votes, copy.termsOfFormerDisks) = (votes, termsOfFormerDisks)
    (copy.acknowledged, copy.served) = (acknowledged, served)
    (copy.mustReplaceDisk, copy.logEndBeforeRollback) = (mustReplaceDisk, logEndBeforeRollback)
    copy.lastConfiguration = process.flatMap(MembershipAtLogIndex.init) ?? lastConfiguration
    (copy.replacedFrom, copy.logAtExit) = (replacedFrom, logAtExit)
    if let process { copy.recordInterruptedOverwrite(by: process.storage) }
    return copy
  }

  /// Records what the process was overwriting when it died.
  func recordInterruptedOverwrite(by storage: SimulatedStorageWorker) {
    logAtExit = storage.durable
    guard let index = storage.replacing else { return }
    replacedFrom = min(index, replacedFrom ?? index)
  }

  /// Whether a recovered log ending at `last` has every synced entry, apart from those being
  /// overwritten.
  func preservesSyncedEntries(_ last: LogPosition, snapshot: LogPosition?) -> Bool {
    if last >= synced { return true }
    // A received snapshot supersedes a log that conflicts with it, even one of a later term.
    if last == snapshot, logAtExit?.conflicts(with: last) == true { return true }
    guard let replacedFrom else { return false }
    return replacedFrom <= synced.index && last.index >= replacedFrom.previous
  }

  /// Records the recovered log position and hard state as the data that must survive the next
  /// crash.
  func recordRecovery(_ last: LogPosition, _ hardState: HardState) {
    synced = last
    replacedFrom = nil
    self.hardState = hardState
  }
}

/// One run of a node's process: the production replica with simulated storage and services.
final class NodeProcess {
  var replica: Replica
  let storage: SimulatedStorageWorker
  let snapshots: SimulatedSnapshotWorker
  let services: SimulatedAPIServiceHost
  /// The background job that is preparing a log segment file for future use, if any.
  var spareSegmentJob: SpareSegmentJob?
  let identity: Handshake.Identity
  var epochs: RecoveryEpochMonitor
  let firstMembership: Membership?
  /// Records of the log's end that the background thread has yet to sync.
  var unsyncedEnds: [SyncedEndFile] = []
  /// The disk probes that have ended since the log's last write, or nil if the disk has since
  /// failed to store the record of its end.
  var idleProbes: Int? = 0
  /// The end of the last write whose completion this process has received.
  var acknowledgedEnd: LogPosition?
  var inputs: [ReplicaInput] = []
  var releaseQueue = VIPReleaseQueue()
  /// Whether the replica has stopped, and the process only waits for the release of the VIP.
  var hasStopped = false
  var timerAt = Instant.distantFuture
  /// When the timer last fired. To detect busy loops, `wakeupCount` counts how often it has fired
  /// at that same instant.
  var lastWakeup = Instant.distantFuture
  var wakeupCount = 0
  /// The replica's state after its last iteration.
  var view: ObservedNodeState
  /// The configuration in effect after the last iteration.
  var configuration: MembershipAtLogIndex?
  /// The log indexes of snapshots found damaged at startup. The node may still use the membership
  /// recorded in them.
  var damagedSnapshots: [LogIndex] = []
  /// The allowed peers, as last reported by the replica.
  var peers: PeerSet?
  /// The highest applied index that the node had exposed to clients before this process started.
  var servedBeforeStart = LogIndex.zero
  var isOutOfMemory = false
  var memoryChecker = MemoryLimitChecker()
  var truncationChecker = LogTruncationChecker()
  var outcomeChecker = WriteOutcomeChecker()

  init(
    _ replica: Replica, _ storage: SimulatedStorageWorker, _ snapshots: SimulatedSnapshotWorker,
    _ services: SimulatedAPIServiceHost, _ disk: DiskIdentity, _ epochs: RecoveryEpochFile
  ) {
    identity = Handshake.Identity(
      cluster: disk.cluster, node: disk.node, incarnation: disk.incarnation)
    self.epochs = RecoveryEpochMonitor(epochs, node: disk.node, disk: disk.incarnation)
    firstMembership = replica.state.core.membership
    var replica = replica
    view = ObservedNodeState(&replica, nextDeadline: Instant(nanoseconds: 0))
    self.replica = replica
    self.storage = storage
    self.snapshots = snapshots
    self.services = services
  }

  deinit { services.shutDown() }
}
