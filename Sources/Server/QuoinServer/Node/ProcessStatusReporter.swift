import Certificates
import ChildProcesses
import ClientProtocol
internal import ClientServices
import Determinism
import Glibc
import KeyValueStore
import LoopEnvironment
import NIOConcurrencyHelpers
import NIOCore
import NIOPosix
import NodeConfig
import NodeRuntime
import PeerProtocol
import PeerSockets
import PosixStorage
internal import ProcessSupport
import RaftCore
import RaftTypes
import Replica
import Synchronization

/// Sends process-level status (host, settings, resources, lag) to the replica once a second.
/// Confined to the node's event loop.
final class ProcessStatusReporter {
  /// The reason that each peer gave for rejecting this node's connections.
  private var rejections = SortedMap<NodeID, NodeCondition>()
  private var failedLinks: Set<NodeID> = []
  private var bareDurations = BareDurationSenders()
  private(set) var lag = ReplicationLag()
  private unowned let gateway: ClientAPIBackend
  private unowned let hub: PeerConnectionManager
  private let audit: AuditLog?
  var copy: RestoredCopyMonitor?
  private let budgets: BudgetReporter
  private let names: MemberNameKeeper
  private var lastCPU = (time: BootClock.processTime, at: BootClock.now())
  private let loop: any EventLoop
  private let host = ProcessMetadata.hostName
  private var next: Scheduled<Void>?
  private var details = NodeProcessInfo()
  private var certificateProblem: String?
  /// The fields of `details` that only a restart changes.
  private let settings: NodeProcessInfo
  /// Measured on another thread, because a hung file system would block the call.
  private let freeSpace = NIOLockedValueBox<(bytes: UInt64?, pendingReports: Int)>((nil, 0))
  /// Set while something other than free bytes is about to run out on the data volume.
  private let shortage = NIOLockedValueBox<NodeCondition?>(nil)

  private let leadership: LeadershipPreference
  /// The number of consecutive seconds for which this node has been a follower that is fit to lead.
  private var healthySeconds: UInt64 = 0

  init(
    _ gateway: ClientAPIBackend, _ configuration: NodeConfiguration, _ hub: PeerConnectionManager,
    _ audit: AuditLog?, _ budgets: BudgetReporter, _ names: MemberNameKeeper,
    on loop: any EventLoop
  ) {
    (self.hub, self.audit, self.budgets, self.names) = (hub, audit, budgets, names)
    leadership = configuration.leadership
    settings = configuration.comparedSettings
    self.gateway = gateway
    self.loop = loop
  }

  func start() {
    report()
    next = loop.scheduleTimer(in: .seconds(1)) { [weak self] in self?.start() }
  }

  func stop() { next?.cancel() }

  func recordConnection(to peer: NodeID) {
    rejections[peer] = nil
    recordHandshake(with: peer)
  }

  func recordHandshake(with peer: NodeID) {
    if failedLinks.remove(peer) != nil { publishWarnings() }
  }

  /// Records a client that sent a duration without a unit. The first one is published at once, so
  /// that an upgrade check sees it before the next periodic report.
  func recordUnitlessDuration(from sender: String) {
    if bareDurations.record(sender, at: BootClock.now()) { publishWarnings() }
  }

  func record(_ failure: PeerLinkError, of peer: NodeID) {
    failedLinks.insert(peer)
    let epoch = gateway.replica?.replica.state.settings.cluster?.epoch ?? 0
    let cause: String? =
      switch failure {
      case .refused(.otherEpoch(let cluster)) where cluster.epoch < epoch:
        """
        that node has the data of an earlier recovery epoch (from before the cluster was \
        last recovered or restored); rejoin it by running kvctl setup --join TOKEN --reset \
        on it
        """
      // Add no warning for a peer in a different recovery epoch (the cluster's generation after a
      // disaster recovery), because `RecoveryEpochMonitor` reports that case.
      case .refused(.otherEpoch): nil
      case .refused(.otherCluster(let cluster)):
        "that node belongs to cluster \(cluster); check the peer addresses"
      case .refused(.unknownMember):
        "this node is not a member; stop it, or add it again with kvctl member add"
      case .refused(.replacedDisk):
        """
        the cluster expects a different disk for this node ID; waiting for the leader to admit \
        the new disk
        """
      case .refused(let rejection):
        if case .unknownLevel = rejection { "\(rejection)" } else { nil }
      case .unexpectedPeer, .unreachable: nil
      }
    rejections[peer] = cause.map {
      NodeCondition(.rejected, "\(StatusPhrase.rejected) node \(peer.number): \($0)")
    }
  }

  /// The rejection by the first current member that rejects this node's connections, if any.
  private var rejection: NodeCondition? {
    let members = gateway.replica?.replica.state.core.membership?.members
    return rejections.first { members?[$0.0] != nil }?.1
  }

  /// Problems between this node and its peers or clients, the most serious first.
  private var conditions: [NodeCondition] {
    let certificate = certificateProblem.map { NodeCondition(.certificateInvalid, $0) }
    let reload = gateway.security?.reloadProblem.map {
      NodeCondition(.tlsReloadFailed, "keeps its earlier TLS settings: \($0)")
    }
    let closed = gateway.security?.clientGate.reason.map {
      NodeCondition(.clientsClosed, "accepts no clients: \($0)")
    }
    let audit = audit?.problem.map {
      NodeCondition(.auditFailing, "cannot log audit events: \($0)")
    }
    let output =
      ChildProcess.isOutputBlocked.withLock({ $0 })()
      ? NodeCondition(.logBlocked, "cannot write its log: the output blocks") : nil
    let restart =
      ExecutableLocator.isReplaced
      ? NodeCondition(.restartPending, "needs a restart: its program has been replaced") : nil
    return (gateway.epochs?.monitor.conditions ?? [])
      + [rejection, certificate, closed, reload, audit, output, restart].compactMap { $0 }
      + [copy?.condition, names.condition, shortage.withLockedValue { $0 }].compactMap { $0 }
      + budgets.conditions
  }

  /// Why this node is excluded from Raft or is rejected by another member, if it is.
  var exclusion: NodeCondition? {
    conditions.first { $0.code == .superseded || $0.code == .rejected }
  }

  /// Updates the node's status without waiting for the next report.
  func publishWarnings() {
    let members = gateway.replica?.replica.state.core.membership?.members.keys ?? []
    details.failedLinks = members.filter(failedLinks.contains)
    details.unitlessDurationClients = bareDurations.summary(at: BootClock.now())
    gateway.replica?.enqueue(.details(details, conditions: conditions))
  }

  /// Returns the previous measurement unless it is several seconds old, and starts the next.
  private func sampleFreeSpace() -> UInt64? {
    let last = freeSpace.withLockedValue { state in
      defer { state.pendingReports += 1 }
      return state
    }
    if last.pendingReports == 0, let directory = gateway.directory {
      NIOThreadPool.singleton.submit { [freeSpace, shortage] _ in
        let files = PosixFileSystem(root: directory)
        let bytes = try? UInt64(files.freeSpace())
        // A snapshot is at most as large as the data in memory.
        let near = files.inodeWarning ?? PosixFileSystem.fileSizeWarning(snapshot: MemoryUsage.used)
        shortage.withLockedValue { $0 = near.map { NodeCondition(.diskLow, $0) } }
        freeSpace.withLockedValue { $0 = (bytes, 0) }
      }
    }
    return last.pendingReports < 5 ? last.bytes : nil
  }

  private func report() {
    guard let loop = gateway.replica else { return }
    gateway.epochs?.update()
    copy?.update()
    let now = time(nil)
    details = settings
    names.update(loop.replica.state.core.membership?.members.values ?? [], unreachable: failedLinks)
    details.memberNames = names.addresses
    details.diskFreeBytes = sampleFreeSpace()
    (details.memoryBytes, details.memoryLimitBytes) = (MemoryUsage.used, gateway.memoryLimit)
    details.clientTLS = gateway.security.map { "\($0.modes.clients)" }
    details.memberTLS = gateway.security.map { "\($0.modes.members)" }
    (details.host, details.version) = (host, gateway.version)
    details.uptimeSeconds = ProcessMetadata.uptimeSeconds
    if let made = gateway.backups?.lastSnapshotTime, made > 0 {
      details.backupAgeSeconds = UInt64(clamping: now - Int(clamping: made))
    }
    details.certificateSecondsLeft = gateway.security?.expiry.map {
      UInt64(max(0, $0 - Double(now)))
    }
    certificateProblem = gateway.security?.servingProblem
    loop.enqueue(
      .certificateInvalid(certificateProblem != nil || gateway.security?.clientGate.reason != nil))
    audit?.probe()
    budgets.update(
      loop.replica.state.store, isMemoryLow: loop.replica.isMemoryLow,
      isLeader: loop.replica.state.core.isLeader)
    details.cpuPercent = measureCPU()
    for peer in loop.replica.state.core.membership?.voters ?? [] {
      if let counts = hub.segmentCounts(to: peer) { loop.enqueue(.segments(counts, to: peer)) }
    }
    if loop.replica.state.core.membership?.learners.contains(loop.replica.state.settings.id) == true
    {
      let applied = Int(clamping: loop.replica.state.store.appliedTime.milliseconds)
      measureLag(lastEntryAge: .milliseconds(UInt64(clamping: now * 1000 - applied)))
    } else {
      lag = ReplicationLag()
    }
    details.isWitness = leadership == .witness
    if case .preferred(let delay) = leadership {
      details.isPreferredLeader = true
      seekLeadership(after: delay, loop.replica.state.core)
    }
    details.lagMilliseconds = lag.current?.milliseconds
    publishWarnings()
  }

  private func measureCPU() -> UInt64 {
    let (before, now) = (lastCPU, (time: BootClock.processTime, at: BootClock.now()))
    lastCPU = now
    let elapsed = max(now.at.since(before.at), .seconds(1))
    return (now.time.nanoseconds - before.time.nanoseconds) * 100 / elapsed.nanoseconds
  }

  private func seekLeadership(after delay: TimeSpan, _ core: RaftNode) {
    let couldLead =
      core.leader != nil && !core.isLeader && core.isFit && !core.avoided.contains(core.id)
    healthySeconds = couldLead && core.membership?.isVoter(core.id) == true ? healthySeconds + 1 : 0
    guard TimeSpan.seconds(healthySeconds) > delay else { return }
    healthySeconds = 0
    gateway.services?.requestLeadership(for: core.id)
  }

  private func measureLag(lastEntryAge: TimeSpan) {
    guard lag.tick(at: BootClock.now(), lastEntryAge: lastEntryAge) else { return }
    gateway.services?.synchronize(timeout: .seconds(3600)) { [weak self] result in
      self?.lag.probeEnded(succeeded: (try? result.get()) != nil, at: BootClock.now())
    }
  }
}

extension NodeConfiguration {
  fileprivate var comparedSettings: NodeProcessInfo {
    var info = NodeProcessInfo()
    if leadership != .witness { info.vipAddress = virtualAddress.text ?? "none" }
    info.profile = sharedSettings.first { $0.key == ConfigurationKey.profile.rawValue }?.value
    let limits = [history.age.map { "\($0.milliseconds / 1000)s" }, history.revisions?.description]
    let kept = limits.compactMap { $0 }.joined(separator: ",")
    info.history = kept.isEmpty ? "all" : kept
    info.servesNoAddresses = services.networks.isEmpty
    info.leaseReads = consensus.leaseReads ? "on" : "off"
    info.healthMoves = movesFromSlowNodes ? "on" : "off"
    return info
  }
}

/// Estimates how far a learner lags behind the leader by issuing linearizable reads as probes. A
/// completed read proves that the learner has every write acknowledged before the read began. Entry
/// timestamps are not enough, because the last entry is old both when the cluster is idle and when
/// replication is broken.
struct ReplicationLag {
  /// The estimated replication lag. Nil until the first probe succeeds or `tick` has been called
  /// twice.
  private(set) var current: TimeSpan?
  private var probeStart: Instant?
  /// The start of the last probe that succeeded.
  private var confirmed: Instant?
  private var isOverdue = false

  /// Updates the lag estimate; called once a second.
  ///
  /// - Parameter lastEntryAge: the age of the last applied entry, used as the lag until a probe has
  ///   succeeded.
  /// - Returns: whether the caller should start a probe (a linearizable read).
  mutating func tick(at now: Instant, lastEntryAge: TimeSpan) -> Bool {
    if isOverdue { current = confirmed.map { now.since($0) } ?? lastEntryAge }
    isOverdue = true
    guard probeStart == nil else { return false }
    probeStart = now
    return true
  }

  mutating func probeEnded(succeeded: Bool, at now: Instant) {
    guard let start = probeStart.take(), succeeded else { return }
    (confirmed, current, isOverdue) = (start, now.since(start), false)
  }
}
