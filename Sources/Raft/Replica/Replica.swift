internal import BinaryCodec
package import ClientProtocol
package import Determinism
package import KeyValueStore
package import NetworkTypes
internal import PeerProtocol
package import RaftCore
package import RaftTypes
internal import VirtualIP
package import WriteAheadLog

/// A whole node as a synchronous value. All inputs of an event-loop iteration go in together, and
/// what must be done comes out.
///
/// It reads no clock and opens no file or socket, so a simulator can run it. Each part keeps its
/// state private; this type only routes inputs and the output of consensus to them.
package struct Replica: Sendable {
  package internal(set) var state: ReplicaState
  private(set) var requests: Requests
  private(set) var snapshots = Snapshots()
  private var applier = Applier()
  private var watches = Watches()
  private var members = Members()
  private var statuses = StatusCollector()
  private var address: ClusterAddress
  private var services: ServiceAddresses
  private var permissions = PermissionMonitor()
  private var upkeep: Upkeep
  private var fitness: Fitness
  private var ballots = BallotBarrier()
  private var logClock = LogClock()

  /// Consensus has yet to be told what was applied.
  private(set) var hasApplied = false
  /// The newest mark that consensus knows of.
  private(set) var markTold: StateMark?
  private var reported: ReplicaEvent?
  /// Reads that were served from a lease, since the start.
  package private(set) var leaseReads: UInt64 = 0
  /// Entries that were read back from the log's files, since the start.
  package private(set) var recalledEntries: UInt64 = 0

  /// - Parameters:
  ///   - store: the state of the recovered snapshot; empty without one.
  ///   - seed: for election timeouts; a different one for every start.
  ///   - began: when the process started, if before `now`; see `RaftNode`.
  package init(
    settings: ReplicaSettings, recovered: Recovered, store: Store, seed: UInt64, at now: Instant,
    since began: Instant? = nil
  ) {
    var dice = Dice(seed: ~seed)
    requests = Requests(idOffset: dice.next())
    address = ClusterAddress(settings, at: now)
    services = ServiceAddresses(settings, life: dice.next())
    upkeep = Upkeep(settings.history, at: now)
    fitness = Fitness(settings.consensus)
    let core = RaftNode(
      id: settings.id, settings: settings.consensus, recovered: recovered, seed: seed, at: now,
      since: began)
    state = ReplicaState(
      settings: settings, core: core, store: store,
      cluster: settings.cluster ?? recovered.snapshot?.cluster,
      readFloor: ReadFloor(recovered.commit, at: now), now: now)
    address.publishClaim(&state)
    state.setSupersession(settings.supersession)
    if let snapshot = state.core.snapshot {
      snapshots.reachedMark(snapshot.position.index, &state)
      hasApplied = true
    }
  }

  /// Processes the inputs of one event-loop iteration.
  ///
  /// - Parameter wallClock: for the log time of entries that this node proposes. It may jump; see
  ///   `LogClock`.
  /// - Precondition: `now` never decreases.
  package mutating func step(
    _ inputs: [ReplicaInput], at now: Instant, wallClock: LogTime
  ) -> ReplicaEffects {
    state.now = now
    state.wallClock = wallClock
    address.passTime(&state)
    applier.beginStep(work: state.settings.limits.workAtOnce)
    watches.beginStep(&state)
    for input in inputs { take(input) }
    if !applier.isEmpty { applyBacklog() }
    passDeadlines()
    repeat { stepCore() } while hasInputs
    if services.tend(&requests, &state) { while hasInputs { stepCore() } }
    address.tend(&state)
    tendFitness()
    address.reportAbsence(&state)
    if permissions.tend(&state) { watches.cutOffChanged(&state) }
    address.shareFlows(&state)
    report()
    state.effects.nextDeadline = nextDeadline()
    var effects = ReplicaEffects()
    swap(&effects, &state.effects)
    return effects
  }

  private mutating func nextDeadline() -> Instant {
    var next = min(state.core.nextDeadline, requests.nextDeadline, address.nextDeadline)
    next = min(next, fitness.nextDeadline(after: state.now))
    next = min(next, watches.nextDeadline(after: state.now))
    next = min(next, statuses.nextDeadline, state.stopDeadline ?? .distantFuture)
    next = min(next, snapshots.nextDeadline(&state), permissions.nextDeadline)
    next = min(next, applier.nextDeadline(after: state.now), state.readFloorDeadline)
    return min(next, upkeep.nextDeadline(&state), services.nextDeadline(&state))
  }

  private mutating func passDeadlines() {
    state.queryReadFloorIfDue()
    requests.passDeadlines(&state)
    watches.passDeadlines(&state)
    if state.now >= statuses.nextDeadline {
      for ticket in statuses.expired(at: state.now) { respondWithStatus(ticket) }
    }
    snapshots.passDeadlines(&state)
    snapshots.failBlockedRequests(&requests, &state)
    upkeep.passDeadlines(&state)
  }

  // MARK: Inputs

  private mutating func take(_ input: ReplicaInput) {
    switch input {
    case .frame(let frame, let peer): receive(frame, from: peer)
    case .linkLost(let peer, let loss): linkLost(peer, loss)
    case .peerDisk(let peer, let disk):
      address.peerConnected()
      state.rejectingPeers.removeAll { $0 == peer }
      members.met(peer, on: disk, &state)
    case .rejected(let peer):
      if !state.rejectingPeers.contains(peer) { state.rejectingPeers.append(peer) }
    case .peerLevel(let peer, let level): members.met(peer, supporting: level)
    case .superseded(let supersession): setSupersession(supersession)
    case .backupFault(let fault): statuses.backupFault = fault
    case .details(let details, let remarks): statuses.host = (details, remarks)
    case .copyMet(let id, let address): statuses.copies.met(id, at: address, state.now)
    case .unsent(let frame, let peer): requests.notSent(frame, to: peer, &state)
    case .call(let call, let tag):
      snapshots.noteRequest(&state)
      requests.begin(call, .local(tag: tag), &state)
    case .scanned(let ticket, let reply): requests.scanned(ticket, reply, &state)
    case .applied(let job, let store, let result):
      guard let entry = applier.finish(job: job, store, &state) else { return }
      wasApplied(entry, result)
      stateAdvanced()
    case .subscribe(let call, let tag):
      watches.subscribe(call, tag, after: requests.newestRelayed, &state)
    case .wantsNews(let tag): watches.requestNext(tag, &state)
    case .wantsProgress(let tag): watches.requestProgress(tag, &state)
    case .unsubscribe(let tag): watches.unsubscribe(tag)
    case .changesFound(let tag, let result): watches.found(tag, result, &state)
    case .ballotSaved(let ballot): ballots.saved(ballot, &state)
    case .logSynced(let completion):
      fitness.synced(completion.sequence, at: state.now)
      state.queue.inputs.append(.logDurable(completion))
    case .diskFull(let isFull): state.diskIsFull = isFull
    case .memoryShort(let isShort): state.memoryIsShort = isShort
    case .diskUsage(let bytes): snapshots.noteDiskUsage(bytes, &state)
    case .snapshotWritten(let snapshot, let bytes):
      snapshots.written(snapshot, bytes, &requests, &state)
    case .snapshotFailed(let position): snapshots.failed(position, &requests, &state)
    case .chunkRead(let chunk, let peer): snapshots.send(chunk, to: peer, &state)
    case .snapshotDamaged(let position): snapshots.repairer.begin(position, &state)
    case .recordDamaged(let first, let last): state.repairRecord(first, last)
    case .recalled(let recall, let entries):
      recalledEntries += UInt64(entries.count)
      state.queue.inputs.append(.recalled(recall, entries))
    case .mending(let position, let progress):
      snapshots.repairer.progressed(position, progress, &state)
    case .pieceRead(let piece, let peer): state.send(.pieceReply(piece), to: peer)
    case .chunkStored(let position, let received):
      state.queue.inputs.append(.chunkStored(position, received: received))
    case .snapshotLoaded(let snapshot, let store): snapshots.loaded(snapshot, store, &state)
    case .address(let event): address.hostReported(event, &fitness, &state)
    case .addressObstacle(let obstacle): fitness.found(obstacle)
    case .flows(let opened, let closed): address.flowsChanged(opened: opened, closed: closed)
    case .addressTerms(let terms): address.termsChanged(terms, &state)
    case .service(let address, let event): services.happened(event, to: address, at: state.now)
    case .serviceSlack(let slack): services.setSlack(slack)
    case .timePassed: break
    case .stop: stop()
    }
  }

  private mutating func receive(_ frame: PeerFrame, from peer: NodeID) {
    switch frame {
    case .raft(let envelope):
      // A message that names another sender than its connection's is dropped.
      if envelope.from == peer { state.queue.inputs.append(.received(envelope)) }
      if case .heartbeatReply = envelope.message { members.heard(from: peer, &state) }
    case .forward(let call): requests.receiveForwarded(call, from: peer, &state)
    case .forwardReply(let reply): requests.relay(reply, from: peer, &state)
    case .statusRequest(let request):
      let report = ownReport.answer(to: request.bytes)
      state.send(.statusReply(PeerCall(id: request.id, bytes: report)), to: peer)
    case .statusReply(let reply):
      let ticket = requests.ticket(ofRemote: reply.id)
      if statuses.receive(reply.bytes, from: peer, for: ticket, &state) {
        respondWithStatus(ticket)
      }
    case .pieceRequest(let request): state.effects.snapshots.append(.readPiece(request, for: peer))
    case .pieceReply(let piece): snapshots.repairer.receive(piece, from: peer, &state)
    case .addressReleased(let term): address.wasReleased(in: term, by: peer)
    case .holdReleased(let number): services.wasReleased(number, by: peer)
    case .flows(let update): address.receive(update)
    }
  }

  private mutating func linkLost(_ peer: NodeID, _ loss: LinkLoss) {
    requests.linkLost(peer, loss, &state)
    switch loss.direction {
    case .outgoing: state.queue.inputs.append(.peerReset(peer))
    case .incoming:
      guard loss.reset else { return }
      state.queue.inputs.append(.connectionLost(peer))
      services.lost(peer)
    }
  }

  /// Takes effect before the next input. Without a leader, a restart could not learn how much of
  /// the log to apply, so a snapshot preserves the state, and with it the users.
  private mutating func setSupersession(_ supersession: Supersession?) {
    let isNew = supersession != nil && !state.core.isSuspended
    state.setSupersession(supersession)
    stepCore()
    let covered = state.core.snapshot?.position.index ?? .zero
    if isNew, state.store.appliedIndex > covered { snapshots.cutNow(&state) }
  }

  /// A leader hands over first, so that the others need no election timeout.
  private mutating func stop() {
    guard !state.isStopping else { return }
    state.stopDeadline = state.now + (state.core.isLeader ? state.settings.stopPatience : .zero)
    if state.core.isLeader { state.queue.inputs.append(.transfer(to: nil)) }
  }

  // MARK: Requests that other parts carry out

  private mutating func dispatchHandoffs() {
    while let handoff = requests.takeHandoff() {
      switch handoff {
      case .snapshot: snapshots.request(&state)
      case .level(let ticket, let level): members.raiseLevel(to: level, ticket, &requests, &state)
      case .status(let ticket):
        let id = requests.remoteID(of: ticket)
        if statuses.begin(ticket, id: id, ownReport, &state) { respondWithStatus(ticket) }
      case .serviceQuestion(let question, let origin):
        requests.deliver(services.respond(to: question, of: origin, &state), to: origin, &state)
      case .serviceResponse(let response): services.receive(response, at: state.now)
      }
    }
  }

  private mutating func respondWithStatus(_ ticket: Ticket) {
    let behind = members.nodes(behind: .newest, &state)
    guard let status = statuses.finish(ticket, ownStatus, behindNewest: behind, &state) else {
      return
    }
    requests.finish(ticket, .status(status), &state)
  }

  // MARK: Consensus

  // Consensus learns of applied entries in the next iteration, which saves a second step for each
  // write. It learns of a new mark at once, because other nodes may wait for that.
  private var hasInputs: Bool {
    !state.queue.isEmpty || requests.hasHandoffs
      || (hasApplied && markTold != snapshots.newestMark)
      || (state.core.holdsBackEntries && applier.isEmpty)
  }

  private mutating func stepCore() {
    if requests.hasHandoffs { dispatchHandoffs() }
    if hasApplied {
      hasApplied = false
      markTold = snapshots.newestMark
      state.queue.inputs.insert(.applied(state.store.appliedIndex, mark: markTold), at: 0)
    }
    let time =
      state.queue.proposals.isEmpty
      ? .zero : logClock.read(at: state.now, date: state.wallClock, last: state.store.appliedTime)
    // One step may end a term as leader and campaign for the next; the address belongs to the
    // first.
    let (term, wasLeader) = (state.core.term, state.core.isLeader)
    state.core.holdsBackEntries = !applier.isEmpty
    let output = state.core.step(state.queue.take(proposingAt: time), at: state.now)
    if output.relinquish { address.relinquish(in: term, &state) }
    carryOut(output)
    snapshots.consensusStepped(
      endingLeadership: wasLeader && (!state.core.isLeader || state.core.term != term))
    if requests.hasHandoffs { dispatchHandoffs() }
  }

  private mutating func carryOut(_ output: Effects) {
    if let ballot = output.ballot { ballots.save(ballot, &state) }
    for write in output.logWrites {
      fitness.wrote(write.sequence, at: state.now)
      state.effects.storage.append(.log(write))
    }
    for envelope in output.messages { state.send(.raft(envelope), to: envelope.to) }
    if let seldom = output.seldom {
      ballots.hold(seldom.afterBallot)
      if let snapshot = seldom.install { install(snapshot) }
    }
    for appended in output.appended where !requests.wasAppended(appended) {
      snapshots.wasAppended(appended.ticket)
    }
    if !output.committed.isEmpty {
      applier.append(output.committed)
      applyBacklog()
    }
    if let seldom = output.seldom { carryOutRejections(seldom) }
    for read in output.readsReady {
      state.readFloor.learn(readIndex: read.index)
      if read.ticket != ReadFloor.ticket { requests.isReady(read, &state) }
    }
    leaseReads += UInt64(output.leaseReads)
    if let seldom = output.seldom { carryOut(seldom) }
  }

  private mutating func carryOutRejections(_ seldom: Shared<Effects.Seldom>) {
    for refused in seldom.refusedProposals {
      upkeep.wasRejected(refused.ticket, &state)
      snapshots.wasRejected(refused.ticket, at: state.now)
      requests.wasRejected(refused, &state)
    }
    if let quarantine = seldom.quarantine {
      state.effects.events.append(.quarantined(quarantine))
      applier.discard()
      snapshots.condemn(from: quarantine.found.index, &state)
      requests.failWaitingReads(&state)
    }
    for refused in seldom.refusedChanges { requests.wasRejected(refused, &state) }
  }

  private mutating func carryOut(_ seldom: Shared<Effects.Seldom>) {
    for refused in seldom.refusedReads {
      if refused.ticket == ReadFloor.ticket {
        state.readFloor.queryFailed(retryAt: state.now + state.settings.consensus.heartbeat)
      } else {
        requests.wasRejected(refused, &state)
      }
    }
    for chunk in seldom.chunks { state.effects.snapshots.append(.store(chunk)) }
    for send in seldom.snapshotSends { state.effects.snapshots.append(.send(send)) }
    for recall in seldom.recalls { state.effects.snapshots.append(.recall(recall)) }
    if !seldom.restored.isEmpty { state.rewrite(seldom.restored) }
    if let index = seldom.compactThrough { state.effects.storage.append(.compact(index)) }
    if seldom.stateWanted { snapshots.proposeMark(&state) }
    if seldom.snapshotWanted { snapshots.cutNow(&state) }
    if let outcome = seldom.transfer { requests.transferEnded(outcome, &state) }
    if let index = seldom.divergence { state.effects.fault = .diverged(at: index) }
    if let copy = seldom.oldCopy { state.effects.fault = .oldCopy(copy) }
  }

  // MARK: Applying

  private mutating func applyBacklog() {
    let before = state.store.appliedIndex
    for entry in applier.entries {
      guard applier.isReady else { break }
      precondition(
        entry.index == state.store.appliedIndex.next,
        "Replica: entry \(entry.position) does not follow \(state.store.appliedIndex)")
      if case .level(let level) = entry.payload, level > .newest {
        // This binary might misinterpret what follows.
        state.effects.fault = .unknownLevel(level, at: entry.index)
        break
      }
      guard case .applied(let result) = applier.applyNext(entry, &state) else { break }
      wasApplied(entry, result)
    }
    if state.store.appliedIndex > before { stateAdvanced() }
  }

  private mutating func wasApplied(_ entry: Entry, _ result: CommandResult?) {
    requests.settle(entry.position, result, &state)
    switch entry.payload {
    case .command(let bytes): snapshots.noteCommand(size: bytes.count, at: state.now)
    case .genesis(let cluster, _): state.cluster = cluster
    case .membership(let membership): state.effects.events.append(.changedMembership(membership))
    case .termStart, .address: break
    case .level(let level): state.effects.events.append(.changedLevel(level))
    case .snapshotMark: snapshots.cut(at: entry, &state)
    }
    if state.settings.makesBackups { state.effects.applied.append(entry) }
  }

  private mutating func stateAdvanced() {
    hasApplied = true
    upkeep.noteApplied(at: state.now)
    requests.serveWaitingReads(&state)
    watches.stateAdvanced(&state)
    snapshots.proposeMarkIfDue(&state)
  }

  private mutating func install(_ snapshot: SnapshotDescriptor) {
    applier.discard()
    state.readFloor.raise(to: state.store.appliedIndex)
    snapshots.install(snapshot, &state)
    requests.snapshotInstalled(through: snapshot.position.index, &state)
    watches.stateReplaced(&state)
  }

  // MARK: The end of a step

  /// An unfit leader hands over to a fit follower, if there is one. A fit one that has given up its
  /// term's address for good starts the next term.
  private mutating func tendFitness() {
    fitness.hardStateWaitsSince = ballots.isWaiting ? fitness.hardStateWaitsSince ?? state.now : nil
    if state.diskIsHung != fitness.isHung(at: state.now) {
      state.diskIsHung.toggle()
      watches.endListening(&state)
    }
    state.core.isFit =
      fitness.isFit(at: state.now, diskIsFull: state.diskIsFull) && !services.isDrained
      && !state.settings.isWitness
    guard state.core.isLeader, !state.isStopping, state.now >= fitness.restUntil else { return }
    let needsNewTerm = address.isSpent(in: state.core.term) && state.core.isAtRest
    guard state.core.isFit ? needsNewTerm : state.core.hasFitSuccessor && canSuccessorCommit
    else { return }
    fitness.handsOver(at: state.now, backingOff: !state.settings.isWitness)
    if !state.core.isFit {
      let problem =
        state.settings.isWitness
        ? "the node is a witness" : fitness.problem(at: state.now, diskIsFull: state.diskIsFull)
      state.effects.events.append(.transfersLeadership(reason: problem))
    }
    state.queue.inputs.append(.transfer(to: state.core.isFit ? state.settings.id : nil))
    stepCore()
  }

  /// Whether the others have shown that they commit without this node's disk, if that is stuck. A
  /// successor that cannot commit its first entry serves no reads, which this leader still does.
  private var canSuccessorCommit: Bool {
    let (log, commit) = (state.core.log, state.core.commit)
    guard log.durable < log.last.index else { return true }
    if state.diskIsFull { return commit == log.last.index }
    return !fitness.isStalled(at: state.now) || commit > log.durable
  }

  private mutating func report() {
    let term = state.core.term
    let event: ReplicaEvent =
      switch state.core.role {
      case .leader: .leading(term)
      case .preCandidate: .leaderless(term)
      case .candidate: .campaigning(term)
      case .follower(let follower):
        follower.leader.map { .following($0, term) } ?? .leaderless(term)
      }
    if event != reported {
      reported = event
      state.effects.events.append(event)
      requests.roleChanged(&state)
    }
    members.publishPeers(&state)
    if let deadline = state.stopDeadline, !state.core.isLeader || state.now >= deadline {
      requests.failAll(&state)
      watches.endListening(&state)
      state.effects.stopped = true
    }
  }
}

// What the node shows of itself, without asking other nodes.
extension Replica {
  package var ownStamp: ReplyStamp { state.stamp }
  package var storeView: StoreView { mutating get { state.store.view() } }
  /// Entries that consensus has handed out and that wait to be applied.
  package var backlog: Int { mutating get { applier.count } }
  package var leaderHint: LeaderHint? { state.leaderHint }
  /// Whether it was told to stop.
  package var isStopping: Bool { state.isStopping }
  /// Whether its state may be older than one that it has served; see `ReadFloor`.
  package var isRewound: Bool { state.isRewound }
  package var isDiskFull: Bool { state.diskIsFull }
  package var isDiskHung: Bool { state.diskIsHung }
  package var memoryIsShort: Bool { state.memoryIsShort }
  package var holdsAddress: Bool { address.isHeld }
  /// Since the start, counting the first leader.
  package var leaderChanges: UInt64 { requests.leaderChanges }
  /// Writes that ended with an error instead of a result, since the start.
  package var failedWrites: UInt64 { requests.failedWrites }
  /// Open watches and waits for a change.
  package var watchCount: Int { watches.count }

  /// Entries that a leader has reported as committed and this node has not applied. They may not
  /// even be in its log yet.
  package var lag: Int { state.core.chosen.distance(from: state.store.appliedIndex) }

  /// Whether `lag` is complete. A new leader's heartbeats name no more than this node has
  /// acknowledged to it, which at first is nothing.
  package var hasAppliedInTerm: Bool { state.hasAppliedInTerm }

  /// Why this node could not hold the virtual IP if it led.
  package var addressObstacle: String? { fitness.obstacle }

  /// Why this node leads without the virtual IP; nil if it holds it, or will soon.
  package var addressAbsence: String? { address.absenceReason(at: state.now) }

  package var ownStatus: NodeStatus {
    var status = statuses.ownStatus(
      state, addressProblem: address.remark(fitness.obstacle, at: state.now))
    status.remarks += services.remarks(state)
    return status
  }

  /// The service addresses that have no healthy holder; known only to the leader.
  package var serviceOutages: [String] { services.outages(state) }
  package var heldServiceAddresses: [IPAddress] {
    services.held.flatMap { state.store.services.entries[$0]?.service.addresses ?? [] }
  }

  var ownReport: NodeReport {
    NodeReport(
      status: ownStatus, holdsAddress: address.isHeld, votersInStep: state.core.votersInStep)
  }

  /// What a node that has stopped writes, so that its next start need not replay the log.
  package var lastSnapshot: (SnapshotDescriptor, StoreView)? { snapshots.snapshotAtStop(state) }

  /// What a node that has stopped records; nil if it does not know that its committed entries
  /// reach as far as what it served before its last start.
  package var cleanShutdown: CleanShutdown? {
    guard state.isStopping, let floor = state.readFloor.index, floor <= state.core.commit else {
      return nil
    }
    return CleanShutdown(
      incarnation: state.settings.incarnation, logEnd: state.core.log.last,
      commit: state.core.commit)
  }

  /// Everything that was applied; nil if the state cannot be trusted.
  package var backup: (SnapshotDescriptor, StoreView)? {
    let index = state.store.appliedIndex
    guard state.core.stateIsSound, index > .zero, let term = state.core.log.term(at: index) else {
      return nil
    }
    return state.snapshot(at: LogPosition(term: term, index: index), state.store.appliedTime)
  }
}
