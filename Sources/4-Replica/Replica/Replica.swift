internal import BinaryCodec
internal import ClientProtocol
package import Determinism
package import KeyValueStore
internal import PeerProtocol
package import RaftCore
package import RaftTypes
internal import VirtualIP

/// One whole node as a synchronous value: consensus, state machine, its clients' calls, and the
/// address. All inputs of a turn go in together; what must be done comes out.
///
/// It reads no clock and opens no file or socket. Threads and ports are one floor above, and a
/// simulator can replace them. Owned by the replica loop; nothing else touches it.
package struct Replica: Sendable {
  package let settings: ReplicaSettings
  package internal(set) var core: RaftNode
  package internal(set) var store: Store
  var ownership: AddressOwnership
  var hold: AddressHold
  var absence = AddressAbsence()
  /// This node's own connections through the address.
  var sharing: FlowSharing
  /// The connections of the holder, when that is another node.
  var inherited = FlowTable()
  var tickling = Tickling()
  var fitness: Fitness
  var services: Services

  // Clients.
  var calls = CallTable()
  /// Added to every ticket that is sent to another node. Tickets begin at the same number in every
  /// process, and an answer to a call of an earlier one may still be under way (pitfall 60).
  let lifeMark: UInt64
  var writes = PendingWrites()
  /// Calls that wait for a leader, and when to look again.
  var queued: [Ticket] = []
  var lookAgain = Instant.distantFuture
  var deposed = DeposedLeaders()
  /// Reads that wait until an index is applied.
  var ready: [ReadReady] = []
  /// Long reads that are under way on another thread.
  var scans = 0
  var gatherings = SortedMap<Ticket, Gathering>()
  var watches = WatchTable()

  var rights = RightsKeeping()

  // Storage.
  /// Frames that may leave only once the ballots in flight are durable.
  var held: [Outbound] = []
  var ballotsInFlight = 0
  var diskIsFull = false
  var backupFault: String?
  var diskBytes: UInt64 = 0
  package internal(set) var memoryIsShort = false

  // Snapshots.
  var marking = Marking()
  /// Received states, until this turn's step of consensus installs one.
  var loaded: [(SnapshotDescriptor, Store)] = []
  var cluster: ClusterID?
  /// The damaged snapshot file that is being mended.
  var repair: SnapshotRepair?

  // What ends by itself.
  var history: HistoryKeeping
  /// When the newest entries were applied.
  var lastApplied: Instant

  var copies = MemberCopies()
  var stopping: Instant?
  var reported: ReplicaEvent?
  var connectedTo: Reach?
  /// What peers have said that they understand.
  var levels = SortedMap<NodeID, Level>()
  /// On which disks peers were met last, until this node leads and finds them in the membership.
  var disksMet = SortedMap<NodeID, DiskIncarnation>()

  // This turn.
  var now: Instant
  var wallClock = LogTime.zero
  var logClock = LogClock()
  var leaseClock = LeaseClock()
  var inputs: [Input] = []
  /// Consensus has yet to hear what was applied.
  var hasApplied = false
  /// The newest mark that consensus was told of.
  var markTold: StateMark?
  var proposals: [Proposal] = []
  var reads: [Ticket] = []
  var readsByLease: [Ticket] = []
  /// Reads of this node's life that a lease answered.
  package private(set) var leaseReads: UInt64 = 0
  /// Entries of this node's life that were read back from its log's files.
  package private(set) var recalledEntries: UInt64 = 0
  var effects = ReplicaEffects()

  /// - Parameters:
  ///   - store: the state of the recovered snapshot; empty without one.
  ///   - seed: for election timeouts; another one for every start.
  ///   - began: when this life began, if before `now`; see `RaftNode`.
  package init(
    settings: ReplicaSettings, recovered: Recovered, store: Store, seed: UInt64, at now: Instant,
    since began: Instant? = nil
  ) {
    self.settings = settings
    self.store = store
    self.now = now
    var dice = Dice(seed: ~seed)
    lifeMark = dice.next()
    ownership = AddressOwnership(lease: settings.consensus.electionLeast.shortened, at: now)
    hold = AddressHold(settings.addressTerms)
    sharing = FlowSharing(pace: settings.consensus.heartbeat)
    fitness = Fitness(settings.consensus)
    services = Services(settings, life: dice.next())
    history = HistoryKeeping(settings.history)
    lastApplied = now
    cluster = settings.cluster ?? recovered.snapshot?.cluster
    core = RaftNode(
      id: settings.id, settings: settings.consensus, recovered: recovered, seed: seed, at: now,
      since: began)
    core.claim = hold.claim(by: settings.id)
    if let snapshot = core.snapshot {
      let mark = StateMark(index: snapshot.position.index, hash: store.stateHash)
      marking.reached(mark, diskBytes: 0)
      hasApplied = true
    }
  }

  /// Lets everything of one turn happen and says what to do about all of it at once.
  ///
  /// - Parameter wallClock: for the log time of entries this node proposes; may jump, the log's
  ///   goes on (`LogClock`).
  /// - Precondition: `now` never falls.
  package mutating func step(
    _ turn: [ReplicaInput], at now: Instant, wallClock: LogTime
  ) -> ReplicaEffects {
    self.now = now
    self.wallClock = wallClock
    if let action = ownership.pass(at: now) { carryOut(action) }
    for input in turn { take(input) }
    passDeadlines()
    repeat { stepCore() } while hasInputs
    tendServices()
    tendAddress()
    tendFitness()
    tendAbsence()
    tendRights()
    shareFlows()
    report()
    effects.nextDeadline = nextDeadline
    var done = ReplicaEffects()
    swap(&done, &effects)
    return done
  }

  /// Open watches and waits for a change.
  package var watchCount: Int { watches.count }

  /// Whether it was told to stop; a leader hands over then.
  package var isStopping: Bool { stopping != nil }

  /// When the replica wants to be stepped again, at the latest.
  package var nextDeadline: Instant {
    var next = min(core.nextDeadline, calls.nextDeadline, lookAgain, ownership.nextDeadline)
    next = min(next, fitness.nextDeadline(after: now))
    next = min(next, sharing.nextDeadline, tickling.nextDeadline, watches.nextDeadline)
    for gathering in gatherings.values { next = min(next, gathering.deadline) }
    if let stopping { next = min(next, stopping) }
    if let repair { next = min(next, repair.deadline) }
    if let quietMark { next = min(next, quietMark) }
    next = min(next, rights.nextDeadline, deposed.deadline)
    return min(next, nextUpkeep, services.nextDeadline(hasLeader: core.leader != nil))
  }

  private mutating func take(_ input: ReplicaInput) {
    switch input {
    case .frame(let frame, let peer): receive(frame, from: peer)
    case .linkLost(let peer, let loss): linkLost(peer, loss)
    case .peerDisk(let peer, let disk):
      sharing.repeatAll()
      disksMet[peer] = disk
      inputs.append(.peerDisk(peer, disk))
    case .peerLevel(let peer, let level): levels[peer] = level
    case .backupFault(let fault): backupFault = fault
    case .copyMet(let node, let address): copies.met(node, at: address, now)
    case .unsent(let frame, let peer): notSent(frame, to: peer)
    case .call(let call, let tag):
      marking.called(at: now, settings.limits)
      begin(call, .local(tag: tag))
    case .scanned(let ticket, let reply): scanned(ticket, reply)
    case .subscribe(let call, let tag): subscribe(call, tag)
    case .wantsNews(let tag): wantsNews(tag)
    case .wantsProgress(let tag): wantsProgress(tag)
    case .unsubscribe(let tag): unsubscribe(tag)
    case .changesFound(let tag, let result): found(tag, result)
    case .ballotSaved(let ballot): ballotSaved(ballot)
    case .logSynced(let completion):
      fitness.synced(completion.sequence, at: now)
      inputs.append(.logDurable(completion))
    case .diskFull(let full): diskIsFull = full
    case .memoryShort(let isShort): memoryIsShort = isShort
    case .diskUsage(let bytes):
      diskBytes = bytes
      marking.uses(diskBytes: bytes)
    case .snapshotWritten(let snapshot, let bytes): snapshotWritten(snapshot, bytes)
    case .snapshotFailed(let position): snapshotFailed(position)
    case .chunkRead(let chunk, let peer): chunkRead(chunk, peer)
    case .snapshotDamaged(let position): snapshotIsDamaged(position)
    case .recordDamaged(let first, let last): recordIsDamaged(first, last)
    case .recalled(let recall, let entries):
      recalledEntries += UInt64(entries.count)
      inputs.append(.recalled(recall, entries))
    case .mending(let position, let progress): mending(position, progress)
    case .pieceRead(let piece, let peer): send(.pieceReply(piece), to: peer)
    case .chunkStored(let position, let received):
      inputs.append(.chunkStored(position, received: received))
    case .snapshotLoaded(let snapshot, let store): snapshotLoaded(snapshot, store)
    case .address(let event): address(event)
    case .addressObstacle(let obstacle): fitness.found(obstacle)
    case .flows(let opened, let closed): flowsChanged(opened: opened, closed: closed)
    case .addressTerms(let terms): addressTermsChanged(terms)
    case .service(let address, let event):
      services.holder?.happened(event, to: address, at: now)
    case .serviceSlack(let slack): services.holder?.slack = slack
    case .timePassed: break
    case .stop: stop()
    }
  }

  // Consensus is told of applied entries in the next turn, which saves a second step for each
  // write. A new mark is told at once, because others may wait for it.
  var hasInputs: Bool {
    !inputs.isEmpty || !proposals.isEmpty || !reads.isEmpty || !readsByLease.isEmpty
      || (hasApplied && markTold != marking.newest)
  }

  /// One step of consensus with all inputs of the turn, and its effects in their order.
  mutating func stepCore() {
    if hasApplied {
      hasApplied = false
      markTold = marking.newest
      inputs.insert(.applied(store.appliedIndex, mark: markTold), at: 0)
    }
    var turn = inputs
    inputs.removeAll(keepingCapacity: true)
    if !proposals.isEmpty {
      let time = logClock.read(at: now, date: wallClock, last: store.appliedTime)
      turn.append(.propose(proposals, time))
      proposals.removeAll(keepingCapacity: true)
    }
    if !reads.isEmpty {
      turn.append(.read(reads))
      reads.removeAll(keepingCapacity: true)
    }
    if !readsByLease.isEmpty {
      turn.append(.readByLease(readsByLease))
      readsByLease.removeAll(keepingCapacity: true)
    }
    // A step may end one term as leader and campaign for the next; what is given up belongs to the
    // first.
    let (before, led) = (core.term, core.isLeader)
    let done = core.step(turn, at: now)
    if done.relinquish { relinquish(in: before) }
    honour(done)
    // Consensus has installed one of the received states or needs none.
    if !loaded.isEmpty { loaded = [] }
    if led, !core.isLeader || core.term != before { marking.ledNoMore() }
  }

  private mutating func honour(_ done: Effects) {
    if let ballot = done.ballot {
      ballotsInFlight += 1
      effects.storage.append(.ballot(ballot))
    }
    for write in done.logWrites {
      fitness.wrote(write.sequence, at: now)
      effects.storage.append(.log(write))
    }
    for envelope in done.messages { send(.raft(envelope), to: envelope.to) }
    if let seldom = done.seldom {
      for envelope in seldom.afterBallot {
        held.append(Outbound(to: envelope.to, frame: .raft(envelope)))
      }
      if let snapshot = seldom.install { install(snapshot) }
    }
    for appended in done.appended { wasAppended(appended) }
    if !done.committed.isEmpty { apply(done.committed) }
    if let seldom = done.seldom {
      for refused in seldom.refusedProposals {
        upkeepWasRefused(refused.ticket)
        wasRefused(refused)
      }
      if let quarantine = seldom.quarantine { quarantined(quarantine) }
      for refused in seldom.refusedChanges { wasRefused(refused) }
    }
    for read in done.readsReady { isReady(read) }
    leaseReads += UInt64(done.leaseReads)
    if let seldom = done.seldom { honour(seldom) }
  }

  /// The rest of what hardly a turn has.
  private mutating func honour(_ seldom: Shared<Effects.Seldom>) {
    for refused in seldom.refusedReads { wasRefused(refused) }
    for chunk in seldom.chunks { effects.snapshots.append(.store(chunk)) }
    for send in seldom.snapshotSends { effects.snapshots.append(.send(send)) }
    for recall in seldom.recalls { effects.snapshots.append(.recall(recall)) }
    if !seldom.restored.isEmpty { restore(seldom.restored) }
    if let index = seldom.compactThrough { effects.storage.append(.compact(index)) }
    if seldom.stateWanted { proposeMarkNow() }
    if seldom.snapshotWanted { cutViewNow() }
    if let outcome = seldom.transfer { transferEnded(outcome) }
    if let index = seldom.divergence { effects.fault = .diverged(at: index) }
    if let copy = seldom.oldCopy { effects.fault = .oldCopy(copy) }
  }

  private mutating func ballotSaved(_ ballot: Ballot) {
    ballotsInFlight -= 1
    precondition(ballotsInFlight >= 0, "Replica: more ballots saved than given")
    inputs.append(.ballotDurable(ballot))
    guard ballotsInFlight == 0 else { return }
    // All frames that waited depend on this ballot or an earlier one.
    effects.frames.append(contentsOf: held)
    held.removeAll(keepingCapacity: true)
  }

  mutating func send(_ frame: PeerFrame, to peer: NodeID) {
    effects.frames.append(Outbound(to: peer, frame: frame))
  }

  private mutating func passDeadlines() {
    passTimeouts()
    resolveForwardedCalls()
    if now >= lookAgain { offerQueued() }
    passWatches()
    closeGatherings()
    passRepairDeadline()
    passQuietMark()
    passUpkeep()
  }
}
