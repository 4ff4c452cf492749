import CProcess
import ClusterBootstrap
import Determinism
import HTTPAPI
import KeyValueStore
import Logging
import NIOConcurrencyHelpers
import NIOCore
import NIOPosix
import NameResolution
import NodeRuntime
import PeerSockets
import PosixStorage
internal import ProcessSupport
import RaftTypes
import Replica
import WriteAheadLog

/// Manages a node's lifecycle: locks the data directory, recovers the state, runs the node, and
/// releases its resources after shutdown.
///
/// The node is rebuilt when it joins a cluster with an empty disk, or when its data directory turns
/// out to be an outdated copy or to have forked.
final class NodeRunner: Sendable {
  private struct State {
    /// The running node and the future of its exit reason.
    var current: (node: NIOLoopBound<any RunningNode>, ending: EventLoopFuture<NodeExitReason>)?
    var isStopRequested = false
    var identity: (disk: DiskIncarnation, cluster: ClusterID?)?
    /// How often the process has dropped log entries between two runs of the node.
    var discards: UInt64 = 0
  }

  let loops: NodeEventLoops
  private let loop: any EventLoop
  private let configuration: NodeConfiguration
  private let log: Logger
  private let files: PosixFileSystem
  private let directory: DataDirectoryKeeper
  private let bootstrap: NodeBootstrapper?
  private let audit: AuditLog?
  private let workers = WorkerThreadGroup()
  /// Whether the process exits when the node stops. If so, shutdown does not wait for the worker
  /// threads, because exiting ends them sooner.
  private let ownsProcess: Bool
  private let state = NIOLockedValueBox(State())

  init(_ configuration: NodeConfiguration, log: Logger, ownsProcess: Bool) {
    let loops = NodeEventLoops(ioThreads: configuration.ioThreads)
    (self.loops, loop) = (loops, loops.replica)
    var monitored = configuration
    monitored.processMetrics = { page in
      configuration.processMetrics?(&page)
      loops.writeMetrics(to: &page)
    }
    self.configuration = monitored
    self.log = log
    self.ownsProcess = ownsProcess
    directory = DataDirectoryKeeper(configuration.data) { process_birth_of($0) }
    files = PosixFileSystem(root: configuration.data)
    audit = configuration.auditFile.map { AuditLog($0, log: log) }
    bootstrap = configuration.replicas.map { [files] in
      NodeBootstrapper(
        $0, files, backups: configuration.backups, vip: configuration.virtualAddress, log: log)
    }
  }

  /// Starts the node and returns once it is listening. The returned task finishes when the node has
  /// stopped and released its resources.
  func start() async throws -> Task<Void, any Error> {
    let security: NIOLoopBound<NodeTLSManager>
    do {
      try await Self.blocking { try self.lockDirectory() }
      let isAuditReady = try await Self.blocking { try self.audit?.check() ?? true }
      security = try await loop.submit { try self.startOnLoop(isAuditReady: isAuditReady) }.get()
      try await launch(security)
    } catch {
      try? await release()
      throw error
    }
    return Task {
      let enrollment = Task { await bootstrap?.enroll { state.withLockedValue(\.identity) } }
      defer { enrollment.cancel() }
      do {
        while true {
          let exitReason = try await waitForExit()
          guard try await Self.blocking({ try self.prepare(after: exitReason) }) else { break }
          try await launch(security)
        }
      } catch {
        try? await release()
        throw error
      }
      try await release()
    }
  }

  /// Nil while no node runs. Use it on the replica's event loop.
  var node: NIOLoopBound<any RunningNode>? { state.withLockedValue { $0.current?.node } }

  /// Begins a clean stop.
  func requestStop() {
    state.withLockedValue { state in
      guard !state.isStopRequested else { return }
      state.isStopRequested = true
      if let node = state.current?.node { loop.execute { node.value.stop() } }
    }
  }

  private func lockDirectory() throws {
    try StartError.withContext("the data directory \(configuration.data)") { try files.makeRoot() }
    try directory.lock()
    if directory.isCopied { warnOfCopy() }
    NameResolver.shared.restore(NameResolver.savedText(in: configuration.data))
    try StartError.withContext("cluster.secret") { try bootstrap?.installCertificates() }
  }

  private func startOnLoop(isAuditReady: Bool) throws -> NIOLoopBound<NodeTLSManager> {
    let security = try StartError.withContext("TLS") {
      try NodeTLSManager(configuration.security, on: loop, log: log)
    }
    security.warnAboutPlaintext(configuration)
    if !isAuditReady { audit?.hold(security.clientGate, on: loop) }
    security.start()
    return NIOLoopBound(security, eventLoop: loop)
  }

  /// Builds the node from its directory and binds its addresses.
  private func launch(_ security: NIOLoopBound<NodeTLSManager>) async throws {
    let ended = loop.makePromise(of: NodeExitReason.self)
    var built: NIOLoopBound<any RunningNode>?
    do {
      let node = try await build(security, ended: ended)
      built = node
      try await loop.flatSubmit { node.value.listen() }.get()
      state.withLockedValue { state in
        state.current = (node, ended.futureResult)
        if state.isStopRequested { loop.execute { node.value.stop() } }
      }
    } catch {
      ended.succeed(.stopped)
      if let built, !ownsProcess { try? await close(built) }
      throw error
    }
  }

  private func waitForExit() async throws -> NodeExitReason {
    guard let (node, ending) = state.withLockedValue({ $0.current }) else { return .stopped }
    let result = await withCheckedContinuation { waiter in
      ending.whenComplete { waiter.resume(returning: $0) }
    }
    let isStopping = state.withLockedValue { state in
      state.current = nil
      return state.isStopRequested
    }
    switch result {
    case .success: try await close(node)
    // Skip `close` if the node failed during shutdown. Closing writes a final snapshot, and if the
    // last log writes failed, that snapshot could contain entries that are missing from the log.
    case .failure: if !ownsProcess, !isStopping { try? await close(node) }
    }
    return try result.get()
  }

  private func close(_ node: NIOLoopBound<any RunningNode>) async throws {
    try await loop.flatSubmit { node.value.close() }.get()
  }

  /// Stops the worker threads, shuts down the event loops and unlocks the data directory. The
  /// workers stop first, because they use both the loops and the directory.
  private func release() async throws {
    if let audit { try? await Self.blocking { audit.flush() } }
    if !ownsProcess { await workers.stop() }
    defer { directory.unlock() }
    try await loops.shutDown()
  }

  /// Runs blocking disk I/O on NIO's thread pool instead of Swift concurrency's cooperative pool.
  private static func blocking<Result: Sendable>(
    _ body: @escaping @Sendable () throws -> Result
  ) async throws -> Result {
    try await NIOThreadPool.singleton.runIfActive(body)
  }

  // Warns that a copied data directory may lack acknowledged writes. The node cannot detect missing
  // writes itself; only a leader that received the acknowledgements can (decision 20).
  private func warnOfCopy() {
    log.error(
      """
      the data directory \(configuration.data) was copied to this location. If the node kept \
      running after the copy was made, the copy lacks acknowledged writes, and they may be \
      lost: if the other nodes have a quorum, stop this node, move the directory aside and start \
      it again to resynchronize it. If all nodes were stopped during the copy, no action is needed
      """
    )
  }

  /// Prepares the data directory for restarting the node within this process. Returns false if the
  /// node should stay stopped.
  private func prepare(after exitReason: NodeExitReason) throws -> Bool {
    try StartError.withContext("the data directory \(configuration.data)") {
      switch exitReason {
      case .stopped: return false
      case .reload: configuration.purgeHeap()
      case .admitted(let cluster, let disk):
        try CopyMark.set(true, CopyMark.undecided, in: files.root)
        try WriteAheadLog.format(
          files, DiskIdentity(cluster: cluster, node: configuration.id, incarnation: disk),
          genesis: nil)
      case .staleDisk: try WriteAheadLog.forgetPromises(files)
      case .forked(let index):
        state.withLockedValue { $0.discards += 1 }
        try WriteAheadLog.setAsideSnapshots(files, from: index)
      case .commit(var founder, let proposal): try founder.commit(to: proposal, on: files)
      case .found(let founder, let proposal):
        log.notice("all initial members have committed to cluster \(proposal.cluster)")
        try founder.found(proposal, on: files)
      case .restore(let state, let membership):
        guard let own = membership.members[configuration.id] else { break }
        try state.format(files, as: own, among: membership)
      }
      return true
    }
  }

  /// Recovers the state from disk and creates the node.
  ///
  /// This is a separate function so that the `RecoveredNodeStorage` is released on return.
  /// Otherwise its copy of the store would keep old data in memory even after compaction.
  private func build(
    _ security: NIOLoopBound<NodeTLSManager>, ended: EventLoopPromise<NodeExitReason>
  ) async throws -> NIOLoopBound<any RunningNode> {
    let disk = try await Self.blocking { try self.recover() }
    let newIncarnation = DiskIncarnation(.random(in: .min ... .max))
    let founder = try await Self.blocking {
      try StartError.withContext("the data directory \(self.configuration.data)") {
        () -> ClusterBootstrapper? in
        if disk == nil {
          let needsPermit = self.configuration.foundingObstacle != nil
          return try self.bootstrap?.founder(newDisk: newIncarnation, needsPermit: needsPermit)
        }
        // Remove the bootstrap state file, which stores the disk incarnation (data directory
        // identity). If the node's data is wiped later, the node must get a new incarnation.
        try BootstrapStateFile.remove(from: self.files)
        return nil
      }
    }
    let incarnation = disk?.recovery.identity.incarnation ?? founder?.state.disk ?? newIncarnation
    state.withLockedValue { $0.identity = (incarnation, disk?.recovery.identity.cluster) }
    let configuration = try await Self.blocking { [cluster = disk?.recovery.identity.cluster] in
      try self.effectiveConfiguration(in: cluster)
    }
    return try await loop.submit { [loop, loops, log, workers, bootstrap, audit] in
      let node = try workers.collect { () -> any RunningNode in
        if let disk {
          return try Node(
            configuration, disk, on: loops, ended: ended, security: security.value, audit: audit,
            log: log)
        }
        let waiting = try UninitializedNode(
          configuration, as: incarnation,
          awaitsPermit: founder == nil && configuration.replicas?.isFounder == true, on: loops,
          ended: ended, security: security.value, log: log)
        if let founder, let bootstrap { waiting.participate(as: founder, in: bootstrap) }
        return waiting
      }
      return NIOLoopBound(node, eventLoop: loop)
    }.get()
  }

  /// The settings for the next run of the node, which depend on its `CopyMark`.
  private func effectiveConfiguration(in cluster: ClusterID?) throws -> NodeConfiguration {
    if let cluster, try CopyMark.exists(in: files.root) {
      log.warning("\(CopyMark.notice)")
      return configuration.restricted(toCopy: cluster)
    }
    var settings = configuration
    if try CopyMark.exists(CopyMark.undecided, in: files.root) { settings.role = .admitted }
    return settings
  }

  /// Reads the snapshot and the log; nil if the directory is empty.
  private func recover() throws -> RecoveredNodeStorage? {
    // Take the start time while holding the directory lock, which guarantees that any earlier node
    // using this directory has already stopped.
    let startTime = BootClock.now()
    var files = files
    files.keeper = directory
    var random = SystemRandomNumberGenerator()
    var state: Result<Store, SnapshotError>?
    let plan = MemoryPlan(configuration.memory)
    var needed: UInt64?
    let openResult = try WriteAheadLog.open(
      files, renewal: DiskIncarnation(random.next()),
      loading: LogLoadLimit(bytes: plan.logBytes, isNeeded: AddressTablePreview.dependsOn)
    ) { reader throws(LogError) in
      (state, needed) = (nil, nil)
      state = try SnapshotLoader.read(&reader) { fraction in
        guard let used = MemoryUsage.used, used >= plan.total / 100 * 95 else { return true }
        needed = UInt64(Double(used) / fraction)
        return false
      }
    }
    if let needed { throw StartError.failed(plan.shortage(for: needed)) }
    switch openResult {
    case .unformatted: return nil
    case .opened(let wal, let recovery):
      guard recovery.identity.node == configuration.id else {
        throw StartError.otherNode(
          configuration.data, holds: recovery.identity.node, wanted: configuration.id)
      }
      report(recovery)
      if !files.passesPageCache("lock") {
        log.warning(
          """
          the file system of \(configuration.data) does not support O_DIRECT, so writes are \
          slower; ext4 and XFS support it
          """)
      }
      let store =
        try recovery.snapshot.map { snapshot in
          try StartError.withContext("the snapshot \(snapshot.path)") { try state?.get() }
        } ?? nil
      let shutdown = try CleanShutdownRecord.take(from: files)
      // Ignore the clean-shutdown record of a copied data directory, because the node may have run
      // again on the original directory after the copy was made.
      let isCopy = directory.isCopied
      return RecoveredNodeStorage(
        files: files, log: wal, recovery: recovery, store: store ?? Store(), startTime: startTime,
        moved: try MemberAddressOverrides.read(files), shutdown: isCopy ? nil : shutdown,
        epochs: try RecoveryEpochFile.read(files, of: recovery.identity.cluster),
        discards: self.state.withLockedValue(\.discards))
    }
  }

  private func report(_ recovery: Recovery) {
    for note in recovery.notes { log.warning("recovery: \(note.message)") }
    if let end = recovery.lostEnd {
      log.error(
        """
        recovery: the log has lost its last entries: it was synced up to \(end). Check the \
        disk, unless it was too full to store them. The node waits for a leader that has them; if \
        none is elected, see kvctl recover plan
        """)
    }
    let isCut = recovery.notes.contains { if case .tornTailCut = $0 { true } else { false } }
    if isCut || recovery.lostEnd != nil { state.withLockedValue { $0.discards += 1 } }
  }
}

/// The reason that a node stops or must be restarted within this process.
enum NodeExitReason: Sendable {
  /// A stop was requested.
  case stopped
  /// A cluster admitted this uninitialized node. The disk must be formatted with the given cluster
  /// ID and disk incarnation.
  case admitted(ClusterID, DiskIncarnation)
  /// The disk lacks entries that the node had acknowledged.
  case staleDisk
  /// The node must be built from its directory again: a received snapshot can be loaded only once
  /// the old state is freed, or a `CopyMark` or a permit to found a cluster has changed.
  case reload
  /// The cluster has lost entries, at or before this index, that the node knows as committed.
  case forked(at: LogIndex)
  /// During bootstrap, this initial member must record on disk that it accepts the proposal for the
  /// new cluster.
  case commit(ClusterBootstrapper, BootstrapProposal)
  /// All initial members have accepted the proposal for the new cluster, so this node can write its
  /// initial log.
  case found(ClusterBootstrapper, BootstrapProposal)
  /// All initial members have agreed to create the cluster by restoring a backup.
  case restore(BackedUpState, Membership)
}

/// The lifecycle of a cluster member or of a node waiting to join. Confined to its event loop.
protocol RunningNode: AnyObject {
  /// Binds the client and peer listeners. Fails if an address is in use.
  func listen() -> EventLoopFuture<Void>
  /// Begins a graceful shutdown. The `ended` promise passed to the node's initializer completes
  /// when the shutdown is done.
  func stop()
  /// Releases the node's remaining resources.
  func close() -> EventLoopFuture<Void>
}

/// An opened write-ahead log and the state recovered from disk. Unchecked `Sendable`: the log is
/// created at startup and then used only by the storage thread.
struct RecoveredNodeStorage: @unchecked Sendable {
  let files: PosixFileSystem
  let log: WriteAheadLog<PosixFileSystem>
  let recovery: Recovery
  /// The key-value store loaded from the snapshot, or an empty store if there is no snapshot.
  let store: Store
  /// When this run of the node started.
  let startTime: Instant
  /// The operator's overrides of member addresses, if any.
  let moved: MemberAddressOverrides?
  /// The record written at the node's last shutdown, or nil if that shutdown was not clean.
  let shutdown: CleanShutdownRecord?
  let epochs: RecoveryEpochFile
  /// How often the process has dropped log entries while recovering.
  let discards: UInt64
}
