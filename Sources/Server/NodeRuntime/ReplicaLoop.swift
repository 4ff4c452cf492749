package import AddressOwnership
internal import ClientProtocol
internal import Determinism
package import KeyValueStore
package import Logging
package import NIOCore
package import PeerProtocol
internal import ProcessSupport
internal import RaftCore
package import RaftTypes
package import Replica
package import WriteAheadLog

/// Receives a replica's lifecycle events. Called on its event loop.
package protocol ReplicaLoopDelegate: AnyObject {
  /// Close the client listeners, drain all connections, and then enqueue `clientsDrained`.
  func drainClients()
  /// The node has transferred leadership and responded to all requests.
  func stopped()
  /// The node hit a fatal error and must exit.
  func failed(_ error: ReplicaError)
}

/// Runs a `Replica` on an event loop. At the end of each event-loop iteration, it passes all
/// collected inputs to `Replica.step` and performs the returned effects.
///
/// Not thread-safe: use it only on `eventLoop`. Other threads use a `ReplicaMailbox`.
package final class ReplicaLoop<Files: FileSystem, Links: PeerLinks>
where Files: Sendable {
  package let eventLoop: any EventLoop
  package private(set) var replica: Replica
  private let port: ReplicaPort
  package var links: Links
  private let storage: StorageWorker<Files>
  private let snapshots: SnapshotWorkers<Files>
  private let scans: KVStoreBackgroundThreads
  private let barrier: VIPReleaseBarrier
  private let log: Logger
  /// Nil if this node does not hold service addresses.
  package weak var services: (any ServiceAddressDriver)?
  package weak var delegate: (any ReplicaLoopDelegate)?
  /// Called after each step has updated the port's status, before its responses are delivered.
  package var onStatusUpdate: () -> Void = {}
  /// Called before each step, which defers watch events if it returns true.
  package var hasEventBacklog: () -> Bool = { false }
  /// Called when users or roles change, before the step's responses are delivered.
  package var onPermissionsChange: (AuthTable) -> Void = { _ in }
  /// Called when the applied feature level may have changed, before `onStatusUpdate`.
  package var onLevelChange: (FeatureLevel) -> Void = { _ in }
  /// Called with each step's applied entries if backups are enabled.
  package var onEntriesApplied: ([Entry], _ hashes: [UInt64]) -> Void = { _, _ in }
  /// Called when the node's state was found to differ from the quorum's.
  package var didQuarantine: () -> Void = {}

  /// The durations of event-loop iterations since startup.
  package private(set) var iterationTimes = DurationHistogram()
  /// A histogram of the time taken to write and sync each batch of log entries.
  package var logTimes: DurationHistogram { storage.times.all }

  private var inputs: [ReplicaInput] = []
  private var isIterationScheduled = false
  private var timer: Scheduled<Void>?
  private var timerAt = Instant.distantFuture
  private var hasStopped = false
  // Whether the last applied membership included this node. False while a joining node replays
  // memberships from before it was added.
  private var wasMember: Bool

  package init(
    eventLoop: any EventLoop, replica: Replica, port: ReplicaPort, links: Links,
    storage: StorageWorker<Files>,
    snapshots: SnapshotWorkers<Files>, scans: KVStoreBackgroundThreads,
    address: any VIPActionHandler,
    log: Logger
  ) {
    self.eventLoop = eventLoop
    self.replica = replica
    wasMember = replica.state.core.membership?.members[replica.state.settings.id] != nil
    self.port = port
    self.links = links
    self.storage = storage
    self.snapshots = snapshots
    self.scans = scans
    barrier = VIPReleaseBarrier(address)
    self.log = log
    port.update(
      replica.replyHeader, leader: replica.state.core.leader, isReplayingLog: replica.isReplayingLog
    )
    port.send = { [weak self] in self?.enqueue($0) }
    barrier.resume = { [weak self] effects in
      self?.send(effects)
      if effects.stopped, effects.error == nil { self?.delegate?.stopped() }
    }
  }

  /// Schedules the first iteration, which arms the deadline timer.
  package func start() { enqueue(.timePassed) }

  /// Queues an input. The replica is stepped once the loop has processed all ready I/O.
  package func enqueue(_ input: ReplicaInput) {
    inputs.append(input)
    guard !isIterationScheduled else { return }
    isIterationScheduled = true
    eventLoop.assumeIsolated().execute { self.runIteration() }
  }

  private func runIteration() {
    isIterationScheduled = false
    guard !hasStopped else { return }
    let arrived = inputs
    inputs = []
    inputs.reserveCapacity(arrived.count)
    let startTime = BootClock.now()
    replica.throttleWatches(hasEventBacklog())
    let effects = replica.step(
      arrived, at: startTime, wallClock: LogTime(milliseconds: BootClock.wallTime / 1_000_000))
    replica.publish(to: port)
    if let peers = effects.peers { onLevelChange(peers.level) }
    onStatusUpdate()
    perform(effects)
    armTimer(effects.nextDeadline)
    iterationTimes.record(BootClock.now().since(startTime))
  }

  /// Stops for good, and frees the data even if something still refers to this loop.
  package func discardStore() {
    hasStopped = true
    replica.discardStore()
  }

  /// An immutable view of the current store.
  package var view: StoreView { Self.view(of: &replica) }

  @inline(never)
  private static func view(of replica: inout Replica) -> StoreView { replica.storeView }

  // Performs a step's effects in the order required by the documentation of `ReplicaEffects`.
  private func perform(_ effects: ReplicaEffects) {
    let isSent = barrier.admit(effects)
    if isSent { send(effects) }
    if let permissions = effects.permissions { onPermissionsChange(permissions) }
    if let table = effects.serviceTable { services?.update(table) }
    for update in effects.balancerUpdates { services?.receive(update) }
    for action in effects.services { services?.perform(action) }
    for response in effects.responses { port.receive(response) }
    for notification in effects.notifications { port.receive(notification) }
    if effects.probesDisk { storage.probeDisk() }
    if effects.recordsSyncedEnd { storage.logBecameIdle() }
    if !effects.scans.isEmpty { scans.submit(effects.scans) }
    if !effects.applied.isEmpty { onEntriesApplied(effects.applied, effects.appliedHashes) }
    for event in effects.events { logEvent(event) }
    if effects.drainsClients { delegate?.drainClients() }
    guard effects.error != nil || effects.stopped else { return }
    hasStopped = true
    timer?.cancel()
    if let error = effects.error { delegate?.failed(error) } else if isSent { delegate?.stopped() }
  }

  /// Sends frames and starts disk writes. These are the effects that peers can observe: frames
  /// immediately, and disk writes after this node restarts.
  private func send(_ effects: ReplicaEffects) {
    if let peers = effects.peers {
      links.setPeers(peers.members, configuration: peers.configuration, level: peers.level)
    }
    for outbound in effects.frames where !links.send(outbound.frame, to: outbound.to) {
      if outbound.frame.frameClass == .call { enqueue(.unsent(outbound.frame, to: outbound.to)) }
    }
    links.flush()
    // Submit local disk writes after sending the frames. Replication needs a network round trip as
    // well as a disk write, so starting it first reduces commit latency.
    if !effects.storage.isEmpty { storage.submit(effects.storage) }
    if !effects.snapshots.isEmpty { snapshots.submit(effects.snapshots) }
  }

  // Rearms the timer only if `next` is earlier than its current deadline. A timer that fires too
  // early costs one empty event-loop iteration, whereas always rearming it would cost a heap
  // operation and a system call in every iteration.
  private func armTimer(_ next: Instant) {
    guard next < timerAt, !hasStopped else { return }
    timer?.cancel()
    timerAt = next
    // Wait at least 50 µs. A timer that is already due would run before the event loop polls its
    // sockets, and could starve network I/O.
    timer = eventLoop.schedule(after: max(next.since(BootClock.now()), .microseconds(50))) {
      self.timerAt = .distantFuture
      self.enqueue(.timePassed)
    }
  }

  private static func describe(_ membership: Membership) -> String {
    let list = { (nodes: [NodeID]) in nodes.map { "\($0.number)" }.joined(separator: ", ") }
    var text = "voters \(list(membership.voters))"
    if let outgoing = membership.outgoing {
      text += " (joint consensus; previous voters \(list(outgoing)))"
    }
    let learners = membership.learners
    return learners.isEmpty ? text : text + "; learners \(list(learners))"
  }

  private func logEvent(_ event: ReplicaEvent) {
    switch event {
    case .leading(let term): log.notice("leads term \(term.number)")
    case .following(let leader, let term):
      log.notice("following node \(leader.number) in term \(term.number)")
    case .campaigning(let term): log.notice("starting an election in term \(term.number)")
    case .leaderless(let term): log.info("no leader known in term \(term.number)")
    case .wroteSnapshot(let position, let bytes):
      log.info("wrote a snapshot of \(bytes) bytes at index \(position.index.number)")
    case .installedSnapshot(let position):
      log.notice("installed the leader's snapshot at index \(position.index.number)")
    case .restoredEntries(let position, let count):
      log.notice(
        "repaired \(count) corrupt log entries from index \(position.index.number)")
    case .repairSnapshot(let position):
      log.warning(
        "the snapshot at index \(position.index.number) is corrupt; repairing it from other nodes")
    case .repairedSnapshot(let position, let chunks):
      log.notice(
        """
        repaired the snapshot at index \(position.index.number) with \(chunks) chunks from other \
        nodes
        """)
    case .rejectedSnapshot(let position, let reason):
      log.error("rejected the snapshot at index \(position.index.number): \(reason)")
    case .changedLevel(let level):
      log.notice(
        """
        the cluster is at feature \(level); binaries that do not support it can no longer \
        join
        """
      )
    case .changedMembership(let membership):
      log.notice("membership changed: \(Self.describe(membership))")
      let isMember = membership.members[replica.state.settings.id] != nil
      // Log a removal only if the latest membership also excludes this node, because a restart
      // replays memberships from before the node joined.
      if wasMember, !isMember,
        replica.state.core.membership?.members[replica.state.settings.id] == nil
      {
        log.notice("this node was removed from the cluster; stop it and delete its data directory")
      }
      wasMember = isMember
    case .transfersLeadership(let reason): log.warning("transferring leadership: \(reason)")
    case .discarded(let entries): log.warning("\(entries.message)")
    case .lostFiles(let loss):
      let progress = loss.obstacle.map { "cannot write the files again: \($0)" }
      log.error(
        "\(loss.path) was deleted or changed; keep this node running: \(progress ?? "rewriting")")
    case .rewroteFiles: log.notice("wrote the lost files again; find the job that changed them")
    case .lacksAddress(let reason):
      log.error(
        """
        this node is leader but cannot acquire the VIP \
        \(replica.state.settings.virtualAddress ?? ""): \(reason). The VIP is unreachable; \
        clients can use \(replica.state.settings.clientAddress)
        """)
    case .quarantined(let quarantine):
      didQuarantine()
      log.error(
        """
        this node's key-value state differs from the quorum's at index \
        \(quarantine.agreed.index.number); this node rejects reads until its state is replaced \
        by a snapshot from another node
        """
      )
    }
  }
}
