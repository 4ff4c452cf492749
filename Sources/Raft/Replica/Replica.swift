internal import AddressOwnership
internal import BinaryCodec
package import ClientProtocol
package import Determinism
package import KeyValueStore
package import NetworkTypes
internal import PeerProtocol
package import RaftCore
package import RaftTypes
package import WriteAheadLog

/// A complete node as a deterministic state machine. It takes all inputs of an event-loop iteration
/// and returns the effects to perform.
///
/// It reads no clock and opens no file or socket, so a simulator can run it. Each component keeps
/// its state private; this type only routes inputs and Raft output to them.
package struct Replica: Sendable {
  package internal(set) var state: ReplicaState
  private(set) var requests: ClientRequestCoordinator
  private(set) var snapshots = SnapshotCoordinator()
  private var applier = EntryApplier()
  private var watches = WatchCoordinator()
  private var members = PeerTracker()
  private var statuses = ClusterStatusCollector()
  private var address: VIPController
  private var paths: PathController
  private var services: ServiceAddressController
  private var permissions = AuthChangePublisher()
  private var maintenance: StoreMaintenance
  private var fitness: LeaderEligibilityTracker
  private var slowness: SlownessMonitor
  private var files = FileLossMonitor()
  private var handover = LeaderHandover()
  private var shutdown = ShutdownSequence()
  private var hardStates = HardStateBarrier()
  private var logClock = EntryTimestampClock()
  /// When `prepareHistory` next runs. Once a millisecond, the resolution of log times, is enough.
  private var historyDue = Instant(nanoseconds: 0)

  /// Whether the applied index has yet to be reported to the Raft core.
  private(set) var hasApplied = false
  /// The latest state checksum reported to the Raft core.
  private(set) var reportedChecksum: StateChecksum?
  private var reported: ReplicaEvent?
  /// The number of reads served under the leader lease since the process started.
  package private(set) var leaseReads: UInt64 = 0
  /// The number of entries read back from the log files since the process started.
  package private(set) var entriesReadBack: UInt64 = 0
  /// How often this replica has discarded corrupt entries.
  package private(set) var discards: UInt64 = 0

  /// - Parameters:
  ///   - store: The state loaded from the recovered snapshot, or an empty store.
  ///   - seed: Seeds the election timeouts. Must differ for every start.
  ///   - startTime: When the process started, if before `now`.
  package init(
    settings: ReplicaSettings, recovered: RecoveredRaftState, store: Store, seed: UInt64,
    at now: Instant,
    since startTime: Instant? = nil
  ) {
    var random = SeededRandom(seed: ~seed)
    requests = ClientRequestCoordinator(idOffset: random.next())
    address = VIPController(settings, at: now)
    services = ServiceAddressController(settings, runID: random.next())
    maintenance = StoreMaintenance(settings.history, at: now)
    fitness = LeaderEligibilityTracker(settings.consensus)
    slowness = SlownessMonitor(seed: random.next(), at: now)
    let core = RaftNode(
      id: settings.id, settings: settings.consensus, recovered: recovered, seed: seed, at: now,
      since: startTime)
    state = ReplicaState(
      settings: settings, core: core, store: store,
      cluster: settings.cluster ?? recovered.snapshot?.cluster,
      readFloor: MonotonicReadBarrier(recovered.commit, at: now),
      shortage: MemoryShortage(settings.history), now: now)
    state.core.defersOwnRemoval = true
    paths = PathController(state.settings)
    address.publishClaim(&state)
    state.setSupersession(settings.supersession)
    if let snapshot = state.core.snapshot {
      snapshots.reachedMark(snapshot.position.index, &state)
      hasApplied = true
    }
  }

  /// Processes the inputs of one event-loop iteration.
  ///
  /// - Parameter wallClock: Used to timestamp the entries that this node proposes. May jump in
  ///   either direction.
  /// - Precondition: `now` never decreases.
  package mutating func step(
    _ inputs: [ReplicaInput], at now: Instant, wallClock: LogTime
  ) -> ReplicaEffects {
    state.now = now
    state.wallClock = wallClock
    address.handleDeadlines(&state)
    applier.beginStep(work: state.settings.limits.workPerStep)
    watches.beginStep(&state)
    for input in inputs { handle(input) }
    if !applier.isEmpty { applyBacklog() }
    handleDeadlines()
    if now >= historyDue { prepareHistory() }
    repeat { stepCore() } while hasInputs
    if paths.reconcile(address, services, &state) { applyPathVerdicts() }
    if services.reconcile(&requests, &state) { while hasInputs { stepCore() } }
    address.reconcile(mayClaim: shutdown.acceptsClients, &state)
    reconcileFitness()
    if case .leading? = reported, let successor = state.core.successorBeforeRemoval {
      if requests.rejectChangeAwaitingTransfer(&state) {
        state.core.transferBeforeRemovalFailed()
      } else {
        handover.begin(to: successor, &state)
      }
    }
    if handover.isActive { reconcileHandover() }
    if state.isLeaving {
      shutdown.reconcile(services, &handover, &state)
      reconcileHandover()
    }
    address.reportFailure(&state)
    if permissions.reconcile(&state) { watches.isolationChanged(&state) }
    address.shareFlows(&state)
    if files.request != nil { files.supplyState(&state, backlog: applier.entries) }
    report()
    state.effects.nextDeadline = nextDeadline()
    var effects = ReplicaEffects()
    swap(&effects, &state.effects)
    return effects
  }

  private mutating func nextDeadline() -> Instant {
    var next = min(state.core.nextDeadline, requests.nextDeadline, address.nextDeadline)
    next = min(
      next, fitness.nextDeadline(after: state.now), slowness.nextDeadline, paths.nextDeadline)
    next = min(next, watches.nextDeadline(after: state.now))
    next = min(next, statuses.nextDeadline, handover.nextDeadline, shutdown.nextDeadline)
    next = min(next, snapshots.nextDeadline(&state), permissions.nextDeadline)
    next = min(next, applier.nextDeadline(after: state.now), state.readFloorDeadline)
    return min(next, maintenance.nextDeadline(&state), services.nextDeadline(&state))
  }

  private mutating func handleDeadlines() {
    state.queryReadFloorIfDue()
    requests.handleDeadlines(&state)
    watches.handleDeadlines(&state)
    if state.now >= statuses.nextDeadline {
      for requestID in statuses.expired(at: state.now) { respondWithStatus(requestID) }
    }
    snapshots.handleDeadlines(&state)
    snapshots.failBlockedRequests(&requests, &state)
    maintenance.handleDeadlines(&state)
    if state.now >= slowness.nextDeadline {
      slowness.tick(&handover, &state)
      fitness.isProbeHung = slowness.host.isDiskHung || files.isStuck(at: state.now)
    }
  }

  private mutating func applyPathVerdicts() {
    services.setPaths(paths.verdicts, at: state.now)
    (address.outage, fitness.pathProblem) = (nil, nil)
    switch paths.verdicts[PathReport.vip] {
    case .down(let reason): address.outage = reason
    case .unfit(let reason): fitness.pathProblem = reason
    case .unverified, nil: break
    }
  }

  // MARK: Inputs

  private mutating func handle(_ input: ReplicaInput) {
    switch input {
    case .frame(let frame, let peer): receive(frame, from: peer)
    case .linkLost(let peer, let loss): linkLost(peer, loss)
    case .peerDisk(let peer, let disk):
      address.peerConnected()
      state.rejectingPeers.removeAll { $0 == peer }
      members.recordHandshake(peer, on: disk, &state)
    case .rejected(let peer):
      if !state.rejectingPeers.contains(peer) { state.rejectingPeers.append(peer) }
    case .peerLevel(let peer, let level): members.recordHandshake(peer, supporting: level)
    case .superseded(let supersession): setSupersession(supersession)
    case .details, .diskProbed, .segments, .files: handleMeasurement(input)
    case .backupError, .backupsCompared, .duplicateNode, .diskFull: handleMeasurement(input)
    case .unsent(let frame, _): requests.notSent(frame, &state)
    case .call(let call, let tag):
      snapshots.noteRequest(&state)
      requests.begin(call, .local(tag: tag), &state)
    case .scanned(let requestID, let reply): requests.scanned(requestID, reply, &state)
    case .applied(let job, let store, let result):
      guard let entry = applier.finish(job: job, store, &state) else { return }
      wasApplied(entry, result)
      stateAdvanced()
    case .subscribe(let call, let tag):
      watches.subscribe(call, tag, after: requests.newestRelayed, &state)
    case .requestNext(let tag): watches.requestNext(tag, &state)
    case .requestProgress(let tag): watches.requestProgress(tag, &state)
    case .unsubscribe(let tag): watches.unsubscribe(tag)
    case .changesFound(let tag, let result): watches.handleChanges(tag, result, &state)
    case .hardStateSaved(let hardState): hardStates.saved(hardState, &state)
    case .logSynced(let completion):
      fitness.synced(completion.sequence, at: state.now)
      slowness.host.logSynced(at: state.now)
      state.queue.inputs.append(.logDurable(completion))
    case .memoryLow(let isLow): state.setMemoryLow(isLow)
    case .memoryUse(let use): state.setMemoryUse(use)
    case .diskUsage(let bytes): snapshots.noteDiskUsage(bytes, &state)
    case .snapshotWritten(let snapshot, let bytes):
      snapshots.written(snapshot, bytes, &requests, &state)
    case .snapshotFailed(let position, let cause):
      snapshots.failed(position, cause, &requests, &state)
    case .chunkRead(let chunk, let peer): snapshots.sender.readEnded(chunk, for: peer, &state)
    case .snapshotDamaged(let position): snapshots.repairer.begin(position, &state)
    case .recordDamaged(let first, let last): state.repairRecord(first, last)
    case .logRead(let request, let entries):
      entriesReadBack += UInt64(entries.count)
      state.queue.inputs.append(.readBack(request, entries))
    case .repair(let position, let progress):
      snapshots.repairer.progressed(position, progress, &state)
    case .repairChunkRead(let repairChunk, let peer): state.send(.chunkReply(repairChunk), to: peer)
    case .chunkStored(let position, let received):
      snapshots.chunkStored(position, received: received, &state)
    case .snapshotLoaded(let snapshot, let store): snapshots.loaded(snapshot, store, &state)
    case .address(let event): address.handleHostEvent(event, &fitness, &state)
    case .addressUnverified(let reason): address.unverifiedReason = reason
    case .addressProblem(let addressProblem): fitness.setAddressProblem(addressProblem)
    case .certificateInvalid(let isInvalid): fitness.isCertificateInvalid = isInvalid
    case .flows(let opened, let closed):
      address.flowsChanged(opened: opened, closed: closed, &state)
    case .addressLeasePolicy(let terms): address.leasePolicyChanged(terms, &state)
    case .service(let address, let event): handle(event, to: address)
    case .path(let result): paths.probed(result, &state)
    case .balancer(let update): services.relay(update, from: state.settings.id, &state)
    case .serviceExpiryMargin(let slack): services.setExpiryMargin(slack)
    case .timePassed: break
    case .stop: shutdown.begin(services, &state)
    case .addressDrained: handover.drained(at: state.now)
    case .clientsDrained: shutdown.clientsDrained(&state)
    }
  }

  private mutating func handle(_ event: ServiceAddressEvent, to address: IPAddress) {
    services.handle(event, to: address, at: state.now)
    paths.hostChanged(address, services, at: state.now)
  }

  private mutating func handleMeasurement(_ input: ReplicaInput) {
    switch input {
    case .details(let details, let conditions):
      statuses.host = (details, conditions)
      slowness.host.cpuPercent = details.cpuPercent ?? 0
    case .diskProbed(let result): slowness.host.diskProbed(result, at: state.now)
    case .files(let event): files.handle(event, &snapshots, &state)
    case .backupError(let error): statuses.backupError = error
    case .backupsCompared(let rollback): statuses.backupComparison = (true, rollback)
    case .duplicateNode(let id, let address): statuses.duplicates.record(id, at: address, state.now)
    case .diskFull(let isFull, let cause): (state.diskIsFull, state.diskShortage) = (isFull, cause)
    case .segments(let counts, let peer): slowness.record(counts, to: peer)
    case _: break
    }
  }

  private mutating func receive(_ frame: PeerFrame, from peer: NodeID) {
    switch frame {
    case .raft(let envelope):
      // Drop a message whose sender field does not match the peer on this connection.
      if envelope.from == peer { state.queue.inputs.append(.received(envelope)) }
      if peer == state.core.leader, envelope.term == state.core.term {
        state.leaderContact = LeaderContact(node: peer, term: envelope.term, at: state.now)
      }
      switch envelope.message {
      case .heartbeatReply: members.handleHeartbeatReply(from: peer, &state)
      case .heartbeat where envelope.term >= state.core.term:
        state.recordLeaderContact(in: envelope.term, at: state.now)
      case .voteReply(let vote):
        state.recordLeaderContact(ofVoter: vote)
        // With fast disks, a follower can become leader before `prepareHistory` is due again.
        if state.wallClock.milliseconds > state.core.clock.milliseconds + 100 {
          historyDue = state.now
        }
      case _: break
      }
    case .forward(let call): requests.receiveForwarded(call, from: peer, &state)
    case .forwardReply(let reply): requests.relay(reply, from: peer, &state)
    case .statusRequest(let request):
      let report = ownReport.encoded()
      state.send(.statusReply(PeerRPCMessage(id: request.id, bytes: report)), to: peer)
    case .statusReply(let reply):
      shutdown.receiveStatus(reply.bytes, from: peer, &state)
      let requestID = requests.requestID(ofRemote: reply.id)
      if statuses.receive(reply.bytes, from: peer, for: requestID, &state) {
        respondWithStatus(requestID)
      }
    case .chunkRequest(let request): state.effects.snapshots.append(.readChunk(request, for: peer))
    case .chunkReply(let chunk): snapshots.repairer.receive(chunk, from: peer, &state)
    case .addressReleased(let term): address.wasReleased(in: term, by: peer)
    case .assignmentReleased(let number): services.wasReleased(number, by: peer)
    case .flows(let update): address.receive(update)
    case .balancer(let update): services.relay(update, from: peer, &state)
    case .path(let report): paths.receive(report, from: peer, at: state.now)
    case .probe(let probe): slowness.receive(probe, from: peer, &state)
    }
  }

  private mutating func linkLost(_ peer: NodeID, _ loss: PeerDisconnect) {
    requests.linkLost(peer, loss, &state)
    switch loss.direction {
    case .outgoing: state.queue.inputs.append(.peerReset(peer))
    case .incoming:
      guard loss.reset else { return }
      state.queue.inputs.append(.connectionLost(peer))
      services.markUnreachable(peer)
    }
  }

  /// Immediately suspends this node because a disaster recovery has replaced its cluster. Passing
  /// nil resumes the node.
  ///
  /// Suspending also takes a snapshot. A suspended node that restarts has no leader to tell it the
  /// commit index, so it could not rebuild recent state, including user accounts, from its log.
  private mutating func setSupersession(_ supersession: SupersedingEpoch?) {
    let isNew = supersession != nil && !state.core.isSuspended
    state.setSupersession(supersession)
    stepCore()
    let covered = state.core.snapshot?.position.index ?? .zero
    if isNew, state.store.appliedIndex > covered { snapshots.captureNow(&state) }
  }

  // MARK: Requests handled by other components

  private mutating func dispatchDelegatedWork() {
    while let work = requests.takeDelegatedWork() {
      switch work {
      case .snapshot: snapshots.request(&state)
      case .transfer(let target): handover.begin(to: target, &state)
      case .level(let requestID, let level):
        members.raiseLevel(to: level, requestID, &requests, &state)
      case .status(let requestID):
        let id = requests.remoteID(of: requestID)
        if statuses.begin(requestID, id: id, ownReport, &state) {
          respondWithStatus(requestID)
        }
      case .serviceRequest(let query, let origin):
        requests.deliver(services.respond(to: query, from: origin, &state), to: origin, &state)
      case .serviceResponse(let response): services.receive(response, at: state.now)
      }
    }
  }

  private mutating func respondWithStatus(_ requestID: RequestID) {
    let outdated = members.nodes(below: .newest, &state)
    guard var status = statuses.finish(requestID, localStatus, outdatedNodes: outdated, &state)
    else { return }
    if status.leader == nil { status.addresses = localServiceOverview.summaries }
    requests.finish(requestID, .status(status), &state)
  }

  // MARK: Consensus

  // Whether the Raft core has input that it must process in this event-loop iteration. Reporting a
  // new applied index can wait for the next iteration, which saves one call to the core per write.
  // A new state checksum must be reported now, because other nodes may be waiting for it.
  private var hasInputs: Bool {
    !state.queue.isEmpty || requests.hasDelegatedWork
      || (hasApplied && reportedChecksum != snapshots.latestChecksum)
      || (state.core.holdsBackEntries && applier.isEmpty)
  }

  private mutating func stepCore() {
    if requests.hasDelegatedWork { dispatchDelegatedWork() }
    if hasApplied {
      hasApplied = false
      reportedChecksum = snapshots.latestChecksum
      state.queue.inputs.insert(.applied(state.store.appliedIndex, mark: reportedChecksum), at: 0)
    }
    let time =
      state.queue.proposals.isEmpty
      ? .zero : logClock.read(at: state.now, date: state.wallClock, last: state.store.appliedTime)
    // Remember the current term before running the Raft core. A single call can end this node's
    // leadership and start the next term, and the virtual IP must then be released for the old
    // term.
    let (term, wasLeader) = (state.core.term, state.core.isLeader)
    state.core.holdsBackEntries = !applier.isEmpty
    let output = state.core.step(state.queue.take(proposingAt: time), at: state.now)
    if output.relinquish { address.relinquish(in: term, &state) }
    execute(output)
    let hasSteppedDown = wasLeader && (!state.core.isLeader || state.core.term != term)
    if hasSteppedDown { state.recordLeaderContact(in: term, at: state.now) }
    snapshots.consensusStepped(endingLeadership: hasSteppedDown)
    if requests.hasDelegatedWork { dispatchDelegatedWork() }
  }

  /// Updates the Raft core's clock and the time of the last leader contact. Votes and a new
  /// leader's entries carry these, to date the failovers in the address histories.
  private mutating func prepareHistory() {
    historyDue = state.now + .milliseconds(1)
    if let time = state.core.leaseFrom { state.recordLeaderContact(in: state.core.term, at: time) }
    state.core.reportsKnownLeader = state.leaderLoss.isSteady
    // `logClock` never goes back, so a follower does not read it: its clock may be wrong for now.
    let leader = state.core.leader
    guard leader == nil || leader == state.settings.id else { return }
    state.core.clock = logClock.read(
      at: state.now, date: state.wallClock, last: state.store.appliedTime)
  }

  private mutating func execute(_ output: Effects) {
    if let hardState = output.ballot { hardStates.save(hardState, &state) }
    for write in output.logWrites {
      fitness.wrote(write.sequence, at: state.now)
      state.effects.storage.append(.log(write))
    }
    for envelope in output.messages { state.send(.raft(envelope), to: envelope.to) }
    if let rare = output.rare {
      hardStates.hold(rare.afterBallot)
      if let snapshot = rare.install { install(snapshot) }
    }
    for appended in output.appended where !requests.wasAppended(appended) {
      snapshots.wasAppended(appended.ticket)
    }
    if !output.committed.isEmpty {
      applier.append(output.committed)
      applyBacklog()
    }
    if let rare = output.rare { handleRejections(rare) }
    for read in output.readsReady {
      state.readFloor.learn(readIndex: read.index)
      if read.ticket != MonotonicReadBarrier.requestID { requests.handleReadReady(read, &state) }
    }
    leaseReads += UInt64(output.leaseReads)
    if let rare = output.rare { execute(rare) }
  }

  private mutating func handleRejections(_ rare: CopyOnWriteBox<Effects.RareEffects>) {
    for rejection in rare.rejectedProposals {
      maintenance.wasRejected(rejection.ticket, &state)
      snapshots.wasRejected(rejection.ticket, at: state.now)
      requests.wasRejected(rejection, &state)
    }
    if let quarantine = rare.quarantine {
      state.effects.events.append(.quarantined(quarantine))
      applier.discard()
      snapshots.invalidate(from: quarantine.found.index, &state)
      requests.failWaitingReads(.corruptState, &state)
    }
    for rejection in rare.rejectedChanges { requests.wasRejected(rejection, &state) }
  }

  private mutating func execute(_ rare: CopyOnWriteBox<Effects.RareEffects>) {
    for rejection in rare.rejectedReads {
      if rejection.ticket == MonotonicReadBarrier.requestID {
        state.readFloor.queryFailed(retryAt: state.now + state.settings.consensus.heartbeat)
      } else {
        requests.wasRejected(rejection, &state)
      }
    }
    for chunk in rare.chunks { snapshots.store(chunk, &state) }
    for send in rare.snapshotSends { snapshots.sender.request(send, &state) }
    for request in rare.logReads { state.effects.snapshots.append(.readLog(request)) }
    if !rare.restored.isEmpty { state.rewrite(rare.restored) }
    state.effects.events += rare.discarded.map { .discarded($0) }
    discards += UInt64(rare.discarded.count)
    if let index = rare.compactThrough { state.effects.storage.append(.compact(index)) }
    if rare.stateWanted { snapshots.proposeMark(&state) }
    if rare.snapshotWanted { snapshots.captureNow(&state) }
    if let failed = rare.resignedForDiskOf {
      let reason = "nothing commits, because the disk of node \(failed.number) stores nothing"
      state.effects.events.append(.transfersLeadership(reason: reason))
    }
    if let outcome = rare.transfer { requests.transferEnded(outcome, &state) }
    if let index = rare.divergence { state.effects.error = .diverged(at: index) }
    if let rollback = rare.oldCopy { state.effects.error = .diskRolledBack(rollback) }
    if let index = rare.fork { state.effects.error = .forked(at: index) }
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
        // Stop at an unsupported feature level, because this binary could misinterpret the entries
        // after it.
        state.effects.error = .unknownLevel(level, at: entry.index)
        break
      }
      guard case .applied(let result) = applier.applyNext(entry, &state) else { break }
      wasApplied(entry, result)
    }
    if state.store.appliedIndex > before { stateAdvanced() }
  }

  private mutating func wasApplied(_ entry: Entry, _ result: CommandResult?) {
    requests.settle(entry, result, &state)
    switch entry.payload {
    case .command(let bytes): snapshots.noteCommand(size: bytes.count, at: state.now)
    case .genesis(let cluster, _): state.cluster = cluster
    case .membership(let membership): state.effects.events.append(.changedMembership(membership))
    case .termStart, .address: break
    case .level(let level): state.effects.events.append(.changedLevel(level))
    case .snapshotMark: snapshots.capture(at: entry, &state)
    }
    guard state.settings.makesBackups else { return }
    state.effects.applied.append(entry)
    guard !statuses.backupComparison.isDone else { return }
    state.effects.appliedHashes.append(state.store.stateHash)
  }

  private mutating func stateAdvanced() {
    hasApplied = true
    maintenance.noteApplied(at: state.now)
    requests.serveWaitingReads(&state)
    watches.stateAdvanced(&state)
    snapshots.proposeMarkIfDue(&state)
  }

  private mutating func install(_ snapshot: SnapshotDescriptor) {
    applier.discard()
    state.readFloor.raise(to: state.store.appliedIndex)
    snapshots.install(snapshot, &state)
    requests.snapshotInstalled(at: snapshot.position, &state)
    watches.stateReplaced(&state)
  }

  // MARK: Work at the end of each event-loop iteration

  /// If this leader is unfit to lead, transfers leadership to a fit follower, if there is one. If
  /// the leader is fit but has given up the virtual IP for the rest of its term, starts a new term
  /// so that the address can be acquired again.
  private mutating func reconcileFitness() {
    fitness.hardStatePendingSince =
      hardStates.isWaiting ? fitness.hardStatePendingSince ?? state.now : nil
    if state.diskIsHung != fitness.isHung(at: state.now) {
      state.diskIsHung.toggle()
      watches.endUnservableWatches(&state)
    }
    fitness.setDrained(services.isDrained)
    let isOperable =
      fitness.isOperable(at: state.now, diskIsFull: state.diskIsFull) && !state.diskIsHung
    let isHealthy = isOperable && !fitness.isCertificateInvalid
    let canLead = isOperable && !services.isDrained && !state.settings.isWitness
    let isFit = canLead && isHealthy
    state.core.hasFailedDisk = state.diskIsHung || state.diskIsFull
    state.core.isFit = isFit && !state.isLeaving
    state.core.isFallback = canLead && !isFit && !state.isLeaving
    guard state.core.isLeader, !handover.isActive, state.now >= fitness.backoffUntil else { return }
    let needsNewTerm = address.isRelinquished(in: state.core.term) && state.core.isAtRest
    let givesWay = !isFit && hasBetterSuccessor(canLead: canLead) && canSuccessorCommit
    guard givesWay || (canLead && needsNewTerm) else { return }
    fitness.recordTransfer(at: state.now, backingOff: !state.settings.isWitness)
    if givesWay {
      let problem =
        state.settings.isWitness
        ? "the node is a witness" : fitness.problem(at: state.now, diskIsFull: state.diskIsFull)
      let reason = problem ?? (state.isLeaving ? "the node is stopping" : "the node is drained")
      state.effects.events.append(.transfersLeadership(reason: reason))
      // After a failure, waiting for clients would only prolong their outage.
      if isHealthy, !state.settings.isWitness { return handover.begin(to: nil, &state) }
    }
    state.queue.inputs.append(.transfer(to: givesWay ? nil : state.settings.id))
    stepCore()
  }

  /// Whether this unfit leader should hand over. Certificates tend to expire on all nodes at once,
  /// so a leader that can neither lead nor serve clients accepts a successor whose only problem is
  /// its certificate: service addresses still need commits.
  private func hasBetterSuccessor(canLead: Bool) -> Bool {
    let servesNoClients = fitness.isCertificateInvalid || state.settings.isWitness
    return state.core.hasFitSuccessor
      || (!canLead && servesNoClients && state.core.hasFallbackSuccessor)
  }

  private mutating func reconcileHandover() {
    repeat {
      while hasInputs { stepCore() }
      if let outcome = handover.reconcile(address, &state) {
        requests.transferEnded(outcome, &state)
      }
    } while hasInputs
    state.isHandingOver = handover.isActive
    if !handover.isActive { state.core.transferBeforeRemovalFailed() }
  }

  /// Whether a new leader could commit entries. False if this node's disk is stalled or full and
  /// the followers have not been committing without it. A transfer would then stop reads too,
  /// because a new leader serves none until its first entry commits. Followers that are about as
  /// slow as this node take over only once its disk is hung, or leadership would keep moving.
  private var canSuccessorCommit: Bool {
    let (log, commit) = (state.core.log, state.core.commit)
    guard log.durable < log.last.index else {
      return !state.diskIsHung || state.areOthersQuorum(state.core.votersInStep.contains)
    }
    if state.diskIsFull { return commit == log.last.index }
    guard fitness.isStalled(at: state.now) else { return true }
    return commit > log.durable
      && (state.diskIsHung || state.core.commitLatency < Limits.fastCommitThreshold)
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
    if state.isStopping {
      requests.failAll(&state)
      watches.endUnservableWatches(&state)
      state.effects.stopped = true
    }
  }
}

// Local status, available without contacting other nodes.
extension Replica {
  package var replyHeader: ReplyHeader { state.header }

  /// Mutating only because reading these values from another module copies the whole replica.
  package mutating func publish(to port: ReplicaPort) {
    port.update(state.header, leader: state.core.leader, isReplayingLog: state.isReplayingLog)
  }

  package var storeView: StoreView { mutating get { state.store.view() } }
  /// The number of committed entries waiting to be applied.
  package var backlog: Int { mutating get { applier.count } }
  package var leaderHint: LeaderHint? { state.leaderHint }
  package var isLeaving: Bool { state.isLeaving }
  /// Whether the node is still catching up on the log. Until it has, its store may be older than
  /// data that it has already returned to clients, for example before a restart.
  package var isReplayingLog: Bool { state.isReplayingLog }
  package var isDiskFull: Bool { state.diskIsFull }
  package var diskShortage: SpaceShortage { state.diskShortage }
  package var isDiskHung: Bool { state.diskIsHung }
  package var hasLostFiles: Bool { files.current != nil }
  package var isMemoryLow: Bool { state.isMemoryLow }
  /// Whether this node is slow, or was recently.
  package var isAvoided: Bool { state.core.avoided.contains(state.settings.id) }
  /// How often this node has tried to give up leadership because it was slow.
  package var slowHandovers: UInt64 { slowness.handovers }
  package var roundTrips: [(peer: NodeID, time: TimeSpan)] {
    slowness.links.compactMap { peer, link in link.roundTrip.map { (peer, $0) } }
  }
  package var holdsAddress: Bool { address.isHeld }
  /// The number of leader changes since startup, including the first election.
  package var leaderChanges: UInt64 { requests.leaderChanges }
  /// The number of failed writes since the process started.
  package var failedWrites: UInt64 { requests.failedWrites }
  /// The number of open watches, including long polls for a single change.
  package var watchCount: Int { watches.count }

  /// Defers watch events in the following steps, to let their consumers catch up.
  package mutating func throttleWatches(_ isThrottled: Bool) { watches.isThrottled = isThrottled }

  /// Entries that a leader has reported as committed and this node has not applied. They may not
  /// even be in its log yet.
  package var lag: Int { state.core.knownCommit.distance(from: state.store.appliedIndex) }

  /// Whether an entry of the current term has been applied. Until then `lag` may be too low,
  /// because a new leader's heartbeats cap the commit index at what this node has acknowledged.
  package var hasAppliedInTerm: Bool { state.hasAppliedInTerm }

  /// The problem, if any, that would prevent this node from holding the virtual IP as leader.
  package var addressProblem: String? { fitness.addressProblem }

  /// The reason that this leader persistently fails to acquire the virtual IP. Nil if there is no
  /// failure or it has only just begun.
  package var vipFailureReason: String? { address.failureReason(at: state.now) }

  /// The node's status without the leader's conditions, which take time for each service address.
  package var localStatus: NodeStatus {
    var status = statuses.ownStatus(
      state, vip: address.condition(fitness.addressProblem, at: state.now))
    if let condition = address.standbyCondition(state) { status.conditions.append(condition) }
    status.conditions += services.pinConditions(state)
    status.conditions += state.shortage.conditions(state.store, isLeader: state.core.isLeader)
    status.conditions += [paths.condition, services.riskCondition].compactMap(\.self)
    slowness.addMeasurements(to: &status, isAvoided: isAvoided)
    files.addCondition(to: &status, at: state.now)
    return status
  }

  package var ownStatus: NodeStatus { ownReport.status }

  /// Whether this node holds the virtual IP and knows of nothing that keeps clients from it.
  package var isServingVIP: Bool {
    address.isHeld && fitness.addressProblem == nil && address.unverifiedReason == nil
      && address.outage == nil
  }

  /// Whether this node is the healthy holder of a service address, or of the group that has it.
  package func isServing(_ address: IPAddress) -> Bool { servedServiceAddresses.contains(address) }

  package var servedServiceAddresses: [IPAddress] {
    services.held.filter(services.isServing).flatMap { definition(of: $0)?.addresses ?? [$0] }
  }

  package func definition(of address: IPAddress) -> ServiceAddress? {
    services.definition(of: address, state)
  }

  /// The condition of each service address. Nil except on the leader.
  package var serviceOverview: ServiceAddressOverview? { services.overview(state) }
  /// This node's own view of the service addresses, which may be stale.
  package var localServiceOverview: ServiceAddressOverview { services.localOverview(state) }
  /// How often this process has seen the service address go to another node.
  package func moves(of address: IPAddress) -> UInt64 { services.moves[address] }
  /// Whether each service address is pinned, as far as this node knows.
  package var addressPins: SortedMap<IPAddress, Bool> { services.pins(state) }
  package var holdersWithoutQuorum: SortedMap<IPAddress, NodeID> {
    services.holdersWithoutQuorum(state)
  }
  /// How often this process has seen its host be a second holder, for each address that needs no
  /// quorum.
  package var addressOverlaps: SortedMap<IPAddress, UInt64> {
    SortedMap(services.views.keys.map { ($0, services.overlaps[$0] ?? 0) })
  }
  package var rejectedPins: [IPAddress] { services.rejectedPins(at: state.now) }
  package var heldServiceAddresses: [IPAddress] {
    services.held.flatMap { definition(of: $0)?.addresses ?? [] }
  }

  var ownReport: NodeStatusReport {
    var report = NodeStatusReport(
      status: localStatus, holdsAddress: address.isHeld, upToDateVoters: state.core.votersInStep,
      addresses: services.summaries(state), clock: state.wallClock)
    report.status.conditions += ServiceAddressController.conditions(for: report.addresses ?? [])
    return report
  }

  /// Frees the data. No step may follow.
  package mutating func discardStore() { state.store = Store() }

  /// The storage thread's last tasks: check for lost files, and rewrite them from the attached
  /// state if needed. The state is sent unrequested, because a stopped replica cannot respond.
  package var shutdownTasks: [WALTask] {
    let image = state.isStopping ? StateImage(state, backlog: applier.entries, adoptions: nil) : nil
    return [.checkFiles] + (image.map { [.job(.rewrite($0))] } ?? [])
  }

  /// The snapshot to write at shutdown, so that the next start need not replay the log.
  package var shutdownSnapshot: (SnapshotDescriptor, StoreView)? { snapshots.snapshotAtStop(state) }

  /// The record that saves the commit index at a clean shutdown, so that the node can serve stale
  /// reads after a restart without a leader. Nil if clients may have read state newer than this
  /// commit index from the node before its last restart.
  package var cleanShutdown: CleanShutdownRecord? {
    guard state.isStopping, let floor = state.readFloor.index, floor <= state.core.commit else {
      return nil
    }
    return CleanShutdownRecord(
      incarnation: state.settings.incarnation, logEnd: state.core.log.last,
      commit: state.core.commit)
  }

  /// A snapshot of the applied state for a backup, or nil if the state is invalid.
  package var backup: (SnapshotDescriptor, StoreView)? {
    let index = state.store.appliedIndex
    guard state.core.isStateValid, index > .zero, let term = state.core.log.term(at: index) else {
      return nil
    }
    return state.snapshot(at: LogPosition(term: term, index: index), state.store.appliedTime)
  }
}
