import AddressRuntime
import Backups
import ClientProtocol
internal import ClientServices
import Determinism
import Glibc
import HTTPAPI
import HostProbes
import KeyValueStore
import Logging
internal import LoopEnvironment
import NIOCore
import NodeRuntime
import PeerProtocol
import PeerSockets
import PosixStorage
internal import ProcessSupport
import RaftCore
import RaftTypes
import Replica
import WriteAheadLog

/// A running cluster member: the replica loop and its I/O components. Confined to the replica
/// thread.
final class Node: RunningNode {
  private let configuration: NodeConfiguration
  private let loop: any EventLoop
  private let log: Logger
  private let replica: ReplicaLoop<PosixFileSystem, PeerConnectionManager>
  private let hub: PeerConnectionManager
  let workers: IOWorkerPool
  /// Submits the node's own requests. Those of clients come from the I/O threads.
  private let requests: ClientRequestDispatcher
  private let gateway: ClientAPIBackend
  private let address: any VIPDriver
  private let services: LocalServiceAddressManager?
  private let storage: StorageWorker<PosixFileSystem>
  private let snapshots: SnapshotWorkers<PosixFileSystem>
  private let scans: KVStoreBackgroundThreads
  private let files: PosixFileSystem
  private let ended: EventLoopPromise<NodeExitReason>
  private let damaged: [LogPosition]
  private var memory: MemoryPressureMonitor
  private var isReloading = false
  private var isMemoryHigh = false
  private var isCodeLocked = false
  private var nextPurge = NIODeadline.distantPast
  private var nextLimitCheck = NIODeadline.distantPast
  private var nextMemoryCheck: Scheduled<Void>?
  private let relocation: MemberAddressUpdater?
  private let security: NodeTLSManager
  private let authentication: AuthenticationState
  private let audit: AuditLog?

  init(
    _ configuration: NodeConfiguration, _ disk: RecoveredNodeStorage, on loops: NodeEventLoops,
    ended: EventLoopPromise<NodeExitReason>, security: NodeTLSManager, audit: AuditLog?, log: Logger
  ) throws {
    self.configuration = configuration
    let loop = loops.replica
    (self.loop, self.log) = (loop, log)
    self.ended = ended
    self.security = security
    files = disk.files
    damaged = disk.recovery.damaged
    memory = MemoryPressureMonitor(configuration.memory, plan: MemoryPlan(configuration.memory))
    let identity = disk.recovery.identity
    let target = NIOLoopBoundBox<ReplicaLoop<PosixFileSystem, PeerConnectionManager>?>(
      nil, eventLoop: loop)
    let mailbox = ReplicaMailbox(
      deliver: { inputs in
        loop.execute { for input in inputs { target.value?.enqueue(input) } }
      }, failed: { reason in loop.execute { ended.fail(StartError.failed(reason)) } })
    let probeFile = ProbeFile(in: disk.files.root)
    storage = StorageWorker(
      disk.log, on: disk.files, mailbox: mailbox, directory: files.keeper, probe: probeFile.probe)
    let settings = ReplicaSettings(configuration, disk)
    snapshots = SnapshotWorkers(
      on: disk.files, storage: storage, mailbox: mailbox, chunkBytes: settings.limits.chunkBytes,
      log: log, hasRoom: Self.roomForSnapshot(configuration.memory, ended, log))
    scans = KVStoreBackgroundThreads(mailbox)
    var random = SystemRandomNumberGenerator()
    hub = PeerConnectionManager(
      on: loop,
      as: Handshake.Identity(
        cluster: identity.cluster, node: identity.node, incarnation: identity.incarnation,
        process: random.next()),
      seed: random.next(), logger: log)
    for member in disk.moved?.places ?? [] { hub.addressOverrides[member.id] = member.peerAddress }
    let port = ReplicaPort(node: identity.node)
    gateway = ClientAPIBackend(port)
    requests = ClientRequestDispatcher(
      port: port, environment: EventLoopTimeAndRandomSource(loop))
    self.audit = audit
    workers = try IOWorkerPool(
      configuration, port: port, source: gateway,
      member: .init(cluster: identity.cluster, scans: scans, audit: audit), on: loops, log: log)
    authentication = AuthenticationState(
      disk.store.auth, for: requests, workers: workers, directory: disk.files.root, on: loop,
      log: log)
    security.secure(hub, workers)
    address = try configuration.virtualAddress.makeDriver(
      for: identity, times: settings.consensus, listeners: workers.listeners, on: loop, log: log)
    gateway.address = address
    replica = ReplicaLoop(
      eventLoop: loop,
      replica: Replica(
        settings: settings, recovered: RecoveredRaftState(disk.recovery, after: disk.shutdown),
        store: disk.store, seed: random.next(), at: BootClock.now(), since: disk.startTime),
      port: port, links: hub, storage: storage, snapshots: snapshots, scans: scans,
      address: address, log: log)
    services = LocalServiceAddressManager(configuration, identity, replica, on: loop, log: log)
    target.value = replica
    relocation = disk.moved.map { [gateway] in
      MemberAddressUpdater($0, disk.files, gateway, on: loop, log: log)
    }
    connectComponents(disk)
  }

  private static func roomForSnapshot(
    _ limit: MemoryLimit?, _ ended: EventLoopPromise<NodeExitReason>, _ log: Logger
  ) -> @Sendable () -> Bool {
    {
      guard MemoryUsage.used ?? 0 >= MemoryPlan(limit).loadingLimit else { return true }
      log.notice("the leader's snapshot does not fit beside the old data: restarting to load it")
      ended.succeed(.reload)
      return false
    }
  }

  private func connectComponents(_ disk: RecoveredNodeStorage) {
    gateway.replica = replica
    gateway.startupDiscards = disk.discards
    replica.services = services
    // The replica's first step can deliver the address table, and may come before `listen` ends.
    services?.releaseLeftovers()
    gateway.snapshots = snapshots
    gateway.security = security
    gateway.version = configuration.version
    gateway.reporter = ProcessStatusReporter(
      gateway, configuration, hub, audit, BudgetReporter(workers.accounts),
      MemberNameKeeper(configuration, files, on: loop), on: loop)
    gateway.reporter?.copy = RestoredCopyMonitor(
      configuration.role, disk, gateway, services, ended: ended, log: log)
    gateway.epochs = RecoveryEpochService(disk, on: loop, log: log)
    gateway.epochs?.didChange = { [weak gateway] in
      gateway?.replica?.enqueue(.superseded($0))
      gateway?.reporter?.publishWarnings()
    }
    security.memberHosts = { [weak replica, id = configuration.id] in
      let own = replica?.replica.state.core.membership?.members[id]
      return own.flatMap { ListenAddress($0.clientAddress) }.map { [$0.host] } ?? []
    }
    gateway.memoryLimit = memory.effectiveLimit
    if let settings = configuration.backups {
      let backups = NodeBackupScheduler(
        settings, disk.recovery.identity, data: disk.files.root, gateway: gateway, on: loop,
        log: log)
      replica.onEntriesApplied = { backups.step(.applied($0, hashes: $1)) }
      replica.didQuarantine = { backups.step(.diverged) }
      backups.isCommandPaused = configuration.role == .admitted
      gateway.backups = backups
    }
    requests.audit = audit
    gateway.services = requests
    gateway.processMetrics = configuration.processMetrics
    replica.onStatusUpdate = workers.router.publishStatus
    replica.hasEventBacklog = workers.router.hasEventBacklog
    replica.onPermissionsChange = authentication.update
    replica.onLevelChange = workers.setLevel
    gateway.directory = disk.files.root
    address.submit = { [weak replica] in replica?.enqueue($0) }
    replica.delegate = self
    hub.delegate = self
    ended.futureResult.assumeIsolated().whenSuccess { [weak self] in
      if case .reload = $0 { self?.isReloading = true }
    }
  }

  func listen() -> EventLoopFuture<Void> {
    workers.start().assumeIsolated().flatMap { [self] in
      NodeListeners.start(hub, workers.listeners, configuration, on: loop, log: log)
    }.flatMap {
      self.address.start()
    }.map {
      for position in self.damaged.prefix(1) { self.replica.enqueue(.snapshotDamaged(position)) }
      self.replica.start()
      self.authentication.start()
      self.watchMemory()
      self.gateway.backups?.tick()
      self.snapshots.startScrubbing()
      self.relocation?.start()
      self.gateway.reporter?.start()
      self.log.notice(
        """
        serves clients at \(self.configuration.client) and peers at \
        \(self.configuration.peer); io.threads is \(self.configuration.ioThreads)
        """)
    }.nonisolated()
  }

  func stop() {
    log.notice("shutting down after handing over leadership and addresses")
    replica.enqueue(.stop)
  }

  /// Follows a cgroup's limits, which can change at any time.
  private func checkMemoryLimits() {
    nextLimitCheck = .now() + .seconds(1)
    guard let plan = MemoryPlan.ifReadable(configuration.memory), plan != memory.plan else {
      return
    }
    if plan.limit != memory.effectiveLimit {
      log.notice(
        "the memory available to this node has changed: memory.limit is \(plan.limit >> 20) MiB")
    }
    (memory.plan, gateway.memoryLimit) = (plan, plan.limit)
    workers.resize(to: plan, isMemoryLow: memory.isUnderPressure)
  }

  private func watchMemory() {
    if .now() >= nextLimitCheck { checkMemoryLimits() }
    checkMemory()
    nextMemoryCheck = loop.scheduleTimer(in: memory.interval) { [weak self] in
      self?.watchMemory()
    }
  }

  private func checkMemory() {
    guard let used = MemoryUsage.used else { return }
    if memory.plan.hasRoomForCode(beside: used) != isCodeLocked {
      isCodeLocked.toggle()
      configuration.setCodeLocked(isCodeLocked)
    }
    // Pages that the allocator keeps for reuse count against the container's limit too.
    if used > memory.effectiveLimit / 10 * 8, .now() >= nextPurge {
      nextPurge = .now() + .milliseconds(100)
      scans.run(configuration.purgeHeap)
    }
    // Stop with an error just short of an OOM kill if the data itself does not fit. A leader with
    // more memory can replicate that much, and every restart would be killed again.
    if used > memory.plan.total / 100 * 97 {
      let data = UInt64(replica.replica.state.store.statistics.estimatedMemory)
      if data > used / 10 * 7 {
        return ended.fail(StartError.failed(memory.plan.shortage(for: used)))
      }
    }
    let use = MemoryUse(bytes: Int(clamping: used), limit: Int(clamping: memory.effectiveLimit))
    if exchange(&isMemoryHigh, with: use.isHigh) || use.isHigh { replica.enqueue(.memoryUse(use)) }
    guard memory.update(used: used, available: MemoryUsage.available) else { return }
    workers.setMemoryLow(memory.isUnderPressure)
    replica.enqueue(.memoryLow(memory.isUnderPressure))
    if memory.isUnderPressure {
      log.error(
        """
        memory use is \(used >> 20) MiB, and memory.limit is \(memory.effectiveLimit >> 20) MiB: \
        while it is leader, this node accepts only deletions, compactions and a few small writes
        """
      )
    } else {
      log.notice("memory use is below memory.limit again: accepting all writes")
    }
  }

  func close() -> EventLoopFuture<Void> {
    nextMemoryCheck?.cancel()
    // The process may go on to load a snapshot, and start another node.
    configuration.setCodeLocked(false)
    relocation?.stop()
    gateway.reporter?.stop()
    let released = address.stop()
    authentication.stop()
    let idle = services?.stop() ?? loop.makeSucceededVoidFuture()
    let drained = workers.listeners.drain(within: .seconds(1))
    return drained.and(released).and(idle).assumeIsolated().flatMap { _ in
      self.workers.stop()
    }.flatMap {
      self.hub.close()
    }.flatMap {
      self.gateway.epochs?.stop() ?? self.loop.makeSucceededVoidFuture()
    }.flatMap {
      let backedUp = self.gateway.backups?.stop() ?? self.loop.makeSucceededVoidFuture()
      // The peer connections are now closed, so the rest of the shutdown cannot delay other nodes.
      // Flush the log before writing the shutdown snapshot, because a snapshot must not be ahead of
      // the on-disk log.
      let written = self.loop.makePromise(of: Void.self)
      let last = self.replica.replica.shutdownSnapshot
      let shutdown = self.replica.replica.cleanShutdown
      let (snapshots, files, log) = (self.snapshots, self.files, self.log)
      self.gateway.port.abandonAll()
      self.scans.stop()
      self.storage.stop(after: self.replica.replica.shutdownTasks) { [storage = self.storage] in
        if let problem = storage.directoryProblem {
          let message = "stopped without its data in \(files.root): \(problem); see NODE-REPAIR.md"
          return snapshots.stop { written.fail(StartError.failed(message)) }
        }
        do { try storage.recordSyncedEnd() } catch {
          log.warning("could not record the log's end, so damage to it may go unnoticed: \(error)")
        }
        do { try shutdown?.write(to: files) } catch {
          log.warning("could not record the clean stop, so the next start needs a leader: \(error)")
        }
        snapshots.stop(writing: last) { written.succeed() }
      }
      return written.futureResult.flatMap { backedUp }
    }.map {
      if self.isReloading { self.replica.discardStore() }
    }.nonisolated()
  }
}

extension Node: ReplicaLoopDelegate {
  func drainClients() {
    // Tell idle clients to reconnect only if another node leads; otherwise they have nowhere to go.
    let core = replica.replica.state.core
    let isLast = core.isLeader || core.leader == nil
    let listeners = workers.listeners
    let notified = isLast ? loop.makeSucceededVoidFuture() : listeners.endKeepAlive(.all)
    notified.assumeIsolated().flatMap { listeners.drain(.all) }.whenComplete { _ in
      // Requests that clean up after the closed connections may still be on their way here.
      self.workers.collect({ _ in }, { _ in self.replica.enqueue(.clientsDrained) })
    }
  }

  func stopped() { ended.succeed(.stopped) }
  func failed(_ error: ReplicaError) {
    switch error {
    case .diverged, .unknownLevel: ended.fail(StartError.failed(error.message))
    case .diskRolledBack:
      log.error("\(error.message)")
      ended.succeed(.staleDisk)
    case .forked(let index):
      log.error("\(error.message)")
      ended.succeed(.forked(at: index))
    }
  }
}

extension Node: PeerConnectionDelegate {
  func peerHub(_ hub: PeerConnectionManager, received frame: PeerFrame, from peer: NodeID) {
    replica.enqueue(.frame(frame, from: peer))
  }
  func peerHubFinishedReading(_ hub: PeerConnectionManager) {}
  func peerHubChangedGuardedSockets(_ hub: PeerConnectionManager) {
    let noticeRecipients = ReleaseNoticeRecipients(
      sockets: { [weak hub] in hub?.guardedSockets ?? [] },
      encode: { [weak hub] in hub?.encodeReleaseNotice($0) ?? [] })
    address.setNoticeRecipients(noticeRecipients)
    services?.setNoticeRecipients(noticeRecipients)
  }
  func peerHub(_ hub: PeerConnectionManager, connectedTo peer: NodeID) {
    gateway.reporter?.recordConnection(to: peer)
    gateway.epochs?.forget(peer)
    log.info("connected to node \(peer.number)")
  }
  func peerHub(
    _ hub: PeerConnectionManager, identified peer: NodeID, on disk: DiskIncarnation,
    supporting level: FeatureLevel
  ) {
    replica.enqueue(.peerLevel(peer, level))
    replica.enqueue(.peerDisk(peer, disk))
    gateway.reporter?.recordHandshake(with: peer)
  }
  func peerHub(_ hub: PeerConnectionManager, foundDuplicateOf node: NodeID, at address: String) {
    replica.enqueue(.duplicateNode(node, at: address))
  }
  func peerHub(_ hub: PeerConnectionManager, foundOtherEpoch observation: RecoveryEpochMismatch) {
    gateway.epochs?.observe(observation, in: replica.replica.state.core.membership)
  }
  func peerHub(_ hub: PeerConnectionManager, admittedTo cluster: ClusterID) {
    preconditionFailure("Node: taken in by \(cluster), though it belongs to a cluster")
  }
  func peerHub(_ hub: PeerConnectionManager, disconnectedFrom peer: NodeID, _ loss: PeerDisconnect)
  {
    replica.enqueue(.linkLost(peer, loss))
  }
  func peerHub(_ hub: PeerConnectionManager, cannotReach peer: NodeID, _ failure: PeerLinkError) {
    gateway.reporter?.record(failure, of: peer)
    if case .unreachable = failure { gateway.epochs?.forget(peer) }
    switch failure {
    case .refused(.unknownMember(configuration.id)):
      replica.enqueue(.rejected(by: peer))
      log.error(
        """
        node \(peer.number) reports that this node was removed from the cluster; stop it, or \
        add it again: kvctl member add \(configuration.id.number)
        """)
    case .refused(.duplicateNode):
      log.error("node \(peer.number) reports a duplicate node ID: \(failure)")
    case .refused, .unexpectedPeer, .unreachable:
      log.warning("no connection to node \(peer.number): \(failure)")
    }
  }
}

extension ReplicaError {
  /// The cause and the remedy, for the operator.
  var message: String {
    switch self {
    case .diverged(let index):
      "the nodes' key-value states differ at log index \(index.number), and no quorum agrees "
        + "on one; stop the nodes and compare their data directories with `kvctl recover plan`"
    case .unknownLevel(let level, let index):
      "the cluster has been at feature level \(level) since index \(index.number), which "
        + "this binary does not support: upgrade kvnode; the data is untouched"
    case .diskRolledBack(let copy):
      """
      this data directory has lost acknowledged entries: its log ends at index \
      \(copy.end.number), but it acknowledged index \(copy.acknowledged.number). Either an old \
      copy was restored or the disk ignores fsync. The node does not vote until it has caught up
      """
    case .forked(let index):
      """
      this node's log has forked: the leader contradicts its committed entries at or before index \
      \(index.number), so the voters have lost acknowledged writes; check their disks. The node \
      discards those entries, renames any snapshot that has them to snapshots/forked-*, and restarts
      """
    }
  }
}

extension ReplicaSettings {
  init(_ configuration: NodeConfiguration, _ disk: RecoveredNodeStorage) {
    let identity = disk.recovery.identity
    self.init(
      id: identity.node, incarnation: identity.incarnation, cluster: identity.cluster,
      consensus: configuration.consensus, pid: UInt32(getpid()),
      clientAddress: configuration.advertised.clientAddress,
      peerAddress: configuration.advertised.peerAddress,
      virtualAddress: configuration.virtualAddress.text)
    MemoryPlan(configuration.memory).apply(to: &self)
    history = configuration.history
    addressLeasePolicy = configuration.virtualAddress.leasePolicy(configuration.consensus)
    isWitness = configuration.leadership == .witness
    movesFromSlowNodes = configuration.movesFromSlowNodes
    makesBackups = configuration.backups != nil
    supersession = disk.epochs.supersessions.first
    servesAddresses = !configuration.services.networks.isEmpty
  }
}
