internal import ClientProtocol
internal import Determinism
package import KeyValueStore
package import Logging
package import NIOCore
package import PeerProtocol
internal import RaftCore
package import RaftTypes
package import Replica
package import VirtualIP
package import WriteAheadLog

/// Gets the reports of a node's loop; called on the loop.
package protocol ReplicaLoopDelegate: AnyObject {
  /// The node has handed over and answered everybody.
  func stopped()
  /// The node must not go on.
  func failed(_ fault: ReplicaFault)
}

/// The event loop that owns a `Replica`: everything that arrives in one turn of the loop is stepped
/// together, and what follows from it is done once at the turn's end.
///
/// Not thread-safe: everything here happens on `eventLoop`. Other threads use a `Mailbox`.
package final class ReplicaLoop<Files: FileSystem, Links: PeerLinks>
where Files: Sendable {
  package let eventLoop: any EventLoop
  package private(set) var replica: Replica
  private let port: ReplicaPort
  package var links: Links
  private let storage: StorageWorker<Files>
  private let snapshots: SnapshotWorkers<Files>
  private let scans: ScanWorker
  private let barrier: ReleaseBarrier
  private let log: Logger
  /// Nil: this node holds no service address.
  package weak var services: (any ServicePort)?
  package weak var delegate: (any ReplicaLoopDelegate)?
  /// Hears of users and their rights, before anybody is answered by them.
  package var followRights: (RightsTable) -> Void = { _ in }
  /// Hears of the entries that a turn has applied, on a node that makes backups.
  package var followEntries: ([Entry]) -> Void = { _ in }
  /// Called when the node's state was found to differ from the quorum's.
  package var didQuarantine: () -> Void = {}

  /// Of this node's life.
  package private(set) var turnTimes = TurnTimes()
  /// How long the log took to make groups of entries durable.
  package var logTimes: TurnTimes { storage.times.all }

  private var inputs: [ReplicaInput] = []
  private var isTurnScheduled = false
  private var timer: Scheduled<Void>?
  private var timerAt = Instant.distantFuture
  private var hasStopped = false
  // Whether the newest configuration had this node; one that joins replays older ones without it.
  private var wasMember: Bool

  package init(
    eventLoop: any EventLoop, replica: Replica, port: ReplicaPort, links: Links,
    storage: StorageWorker<Files>,
    snapshots: SnapshotWorkers<Files>, scans: ScanWorker, address: any AddressTable, log: Logger
  ) {
    self.eventLoop = eventLoop
    self.replica = replica
    wasMember = replica.state.core.membership?.members[replica.state.settings.id] != nil
    self.port = port
    self.links = links
    self.storage = storage
    self.snapshots = snapshots
    self.scans = scans
    barrier = ReleaseBarrier(address)
    self.log = log
    port.update(replica.ownStamp, leader: replica.state.core.leader, isRewound: replica.isRewound)
    port.send = { [weak self] in self?.offer($0) }
    barrier.resume = { [weak self] effects in
      self?.send(effects)
      if effects.stopped, effects.fault == nil { self?.delegate?.stopped() }
    }
  }

  /// Starts the first turn; from then on deadlines are kept.
  package func start() { offer(.timePassed) }

  /// Takes an input into the turn that ends when everything that is ready on this loop has been
  /// read.
  package func offer(_ input: ReplicaInput) {
    inputs.append(input)
    guard !isTurnScheduled else { return }
    isTurnScheduled = true
    eventLoop.assumeIsolated().execute { self.turn() }
  }

  private func turn() {
    isTurnScheduled = false
    guard !hasStopped else { return }
    let arrived = inputs
    inputs = []
    inputs.reserveCapacity(arrived.count)
    let begun = BootClock.now()
    let effects = replica.step(arrived, at: begun, wallClock: BootClock.logTime())
    Self.publish(&replica, to: port)
    honour(effects)
    keepTime(effects.nextDeadline)
    turnTimes.record(BootClock.now().since(begun))
  }

  // `inout` only so that it is not copied.
  @inline(never) private static func publish(_ replica: inout Replica, to port: ReplicaPort) {
    port.update(replica.ownStamp, leader: replica.state.core.leader, isRewound: replica.isRewound)
  }

  /// The store as it is now.
  package var view: StoreView { Self.view(of: &replica) }

  @inline(never)
  private static func view(of replica: inout Replica) -> StoreView { replica.storeView }

  // ReplicaEffects says what depends on this order.
  private func honour(_ effects: ReplicaEffects) {
    let isSent = barrier.admit(effects)
    if isSent { send(effects) }
    if let rights = effects.rights { followRights(rights) }
    if let table = effects.serviceTable { services?.follow(table) }
    for deed in effects.services { services?.perform(deed) }
    for answer in effects.answers { port.receive(answer) }
    for news in effects.news { port.receive(news) }
    if !effects.scans.isEmpty { scans.submit(effects.scans) }
    if !effects.applied.isEmpty { followEntries(effects.applied) }
    for event in effects.events { tell(event) }
    guard effects.fault != nil || effects.stopped else { return }
    hasStopped = true
    timer?.cancel()
    if let fault = effects.fault { delegate?.failed(fault) } else if isSent { delegate?.stopped() }
  }

  /// What other nodes can learn of, now or after a restart.
  private func send(_ effects: ReplicaEffects) {
    if let peers = effects.peers {
      links.setPeers(peers.members, configuration: peers.configuration, level: peers.level)
    }
    for outbound in effects.frames where !links.send(outbound.frame, to: outbound.to) {
      if outbound.frame.frameClass == .call { offer(.unsent(outbound.frame, to: outbound.to)) }
    }
    links.flush()
    // After the frames: they take longer to reach a follower's disk than this write its own.
    if !effects.storage.isEmpty { storage.submit(effects.storage) }
    if !effects.snapshots.isEmpty { snapshots.submit(effects.snapshots) }
  }

  // The timer is only ever moved forward: one that fires early costs an empty turn, moving it at
  // every turn would cost a heap operation and a system call at every turn.
  private func keepTime(_ next: Instant) {
    guard next < timerAt, !hasStopped else { return }
    timer?.cancel()
    timerAt = next
    // A task that is due at once would run before the loop has looked at its sockets.
    timer = eventLoop.schedule(after: max(next.since(BootClock.now()), .microseconds(50))) {
      self.timerAt = .distantFuture
      self.offer(.timePassed)
    }
  }

  private static func words(_ membership: Membership) -> String {
    let list = { (nodes: [NodeID]) in nodes.map { "\($0.number)" }.joined(separator: ", ") }
    var words = "voters \(list(membership.voters))"
    if let outgoing = membership.outgoing {
      words += " (joint consensus; previous voters \(list(outgoing)))"
    }
    let learners = membership.learners
    return learners.isEmpty ? words : words + "; learners \(list(learners))"
  }

  private func tell(_ event: ReplicaEvent) {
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
    case .mendingSnapshot(let position):
      log.warning(
        "the snapshot at index \(position.index.number) is corrupt; repairing it from other nodes")
    case .mendedSnapshot(let position, let pieces):
      log.notice(
        """
        repaired the snapshot at index \(position.index.number) with \(pieces) chunks from other \
        nodes
        """)
    case .refusedSnapshot(let position, let reason):
      log.error("rejected the snapshot at index \(position.index.number): \(reason)")
    case .changedLevel(let level):
      log.notice(
        """
        the cluster is at feature \(level); binaries that do not support it can no longer \
        join
        """
      )
    case .changedMembership(let membership):
      log.notice("membership changed: \(Self.words(membership))")
      let isMember = membership.members[replica.state.settings.id] != nil
      // A restart replays memberships from before this node joined.
      if wasMember, !isMember,
        replica.state.core.membership?.members[replica.state.settings.id] == nil
      {
        log.notice("this node was removed from the cluster; stop it and delete its data directory")
      }
      wasMember = isMember
    case .transfersLeadership(let reason): log.warning("transferring leadership: \(reason)")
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
