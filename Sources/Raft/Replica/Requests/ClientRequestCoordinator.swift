internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes

/// Manages every call from arrival to response. A write's response always states whether it was
/// applied, was not applied, or has an unknown outcome.
struct ClientRequestCoordinator: Sendable {
  /// Request processing that this coordinator delegates to another component of the replica.
  enum SubsystemRequest: Sendable {
    case snapshot
    case transfer(to: NodeID?)
    case level(RequestID, FeatureLevel?)
    case status(RequestID)
    /// A service address request, after a quorum has confirmed this node's leadership.
    case serviceRequest(ServiceAddressRequest, InFlightCall.Requester)
    /// The response to this node's own service address report.
    case serviceResponse(ClientReply.Body)
  }

  private(set) var calls = InFlightCallTable()
  /// A random offset added to request IDs sent to peers. IDs start at the same value in every
  /// process, so without it a late response from before a restart could match a new request
  /// (pitfall 60).
  private let idOffset: UInt64
  private var writes = PendingWrites()
  /// Calls that wait for a leader, or for other writes of their pipeline.
  private var queued: [RequestID] = []
  private var nextRetry = Instant.distantFuture
  private var forwarder: RequestForwarder
  private var filter = ForwardedWriteFilter()
  private var pipelines = WritePipelines()
  private(set) var waitingReads = WaitingReads()
  /// Long reads in progress on another thread.
  private var scans: [(id: RequestID, user: String?)] = []
  /// Calls that `ForcedPinCoordinator` has yet to take over.
  var forcedPinCalls: [RequestID] = []
  private var delegatedWork: [SubsystemRequest] = []
  /// Leadership transfer requests that are waiting for heartbeat replies to show whether the target
  /// is fit to lead.
  private var pendingTransfers: [(requestID: RequestID, target: NodeID?, start: Instant)] = []
  /// Requests in the `awaitingSuccessor` stage. Some may have timed out.
  private var unconfirmedTransfers: [RequestID] = []
  private var newestSnapshot = LogIndex.zero
  private(set) var failedWrites: UInt64 = 0

  var leaderChanges: UInt64 { forwarder.leaderChanges }
  var newestRelayed: ReplyHeader? { forwarder.newestRelayed }

  init(idOffset: UInt64) {
    self.idOffset = idOffset
    forwarder = RequestForwarder(run: idOffset)
  }

  var nextDeadline: Instant { min(calls.nextDeadline, nextRetry, forwarder.nextDeadline) }
  var hasDelegatedWork: Bool { !delegatedWork.isEmpty }

  mutating func takeDelegatedWork() -> SubsystemRequest? {
    delegatedWork.isEmpty ? nil : delegatedWork.removeFirst()
  }

  func remoteID(of requestID: RequestID) -> UInt64 { requestID &+ idOffset }
  func requestID(ofRemote id: UInt64) -> RequestID { id &- idOffset }

  // MARK: Routing

  mutating func begin(
    _ call: ClientCall, _ origin: InFlightCall.Requester, _ node: inout ReplicaState
  ) {
    guard calls.count < node.settings.limits.calls else {
      return deliver(.failed(.tooManyRequests), to: origin, &node)
    }
    let wanted = min(call.timeoutMilliseconds, node.settings.limits.timeoutMilliseconds)
    let timeout = TimeSpan.milliseconds(UInt64(max(1, wanted)))
    var call = InFlightCall(
      call: call, origin: origin, deadline: node.now + timeout, stage: .proposed)
    if case .write(let command) = call.call.request {
      if Command.isForwarded(command), case .local = origin {
        return deliver(.failed(.forwardedIDNotAllowed), to: origin, &node)
      }
      call.readOnly = Command.readOnlyTransaction(in: command).map(ReadOnlyTransaction.init)
    }
    let requestID = calls.add(call)
    if let pipeline = call.call.pipeline { pipelines.add(requestID, to: pipeline) }
    route(requestID, call, &node)
  }

  /// Handles a call locally, forwards it to the leader, or queues it until a leader is known.
  private mutating func route(
    _ requestID: RequestID, _ call: InFlightCall, _ node: inout ReplicaState
  ) {
    if call.call.caller != nil, call.mustWaitForTermStart(&node) {
      return hold(requestID, &node)
    }
    if !node.isLive, call.needsLiveLevel { return enqueue(requestID, &node) }
    if node.store.requiresAuthentication, let denial = call.denial(&node) {
      return fail(requestID, ClientError(denial), &node)
    }
    if let pipeline = call.call.pipeline, !admit(requestID, call, of: pipeline, &node) { return }
    switch call.call.request {
    case .read(_, let consistency), .examine(_, let consistency):
      read(requestID, call, consistency, &node)
    case .write where call.readOnly != nil:
      read(requestID, call, call.call.transactionConsistency, &node)
    case .write(let command) where node.core.isLeader: write(requestID, command, call, &node)
    case .clusterStatus:
      calls.move(requestID, to: .collectingStatus)
      delegatedWork.append(.status(requestID))
    case .watch, .awaitChange: fail(requestID, .needsSubscription, &node)
    case .membership where node.core.isLeader || node.core.leader == nil:
      finish(requestID, node.membershipResponse, &node)
    case .services(let request) where request.isForThisHost: forcedPinCalls.append(requestID)
    case .services where node.core.isLeader:
      calls.move(requestID, to: .reading)
      node.queue.reads.append(requestID)
    case .takeSnapshot where node.core.isLeader:
      // A snapshot already in progress may predate the request, so wait for one beyond the current
      // end of the log.
      calls.move(requestID, to: .snapshotting(node.core.log.last.index.next))
      delegatedWork.append(.snapshot)
    case .transferLeadership(let target) where node.core.isLeader:
      transfer(requestID, to: target, since: node.now, &node)
    case .changeMembership(let change) where node.core.isLeader:
      // The Raft core rejects changes until the term's first entry is committed.
      guard node.isEstablishedLeader else { return hold(requestID, &node) }
      if let error = call.addressChangeRejection(&node) { return fail(requestID, error, &node) }
      if let error = node.pinRejection(of: change, by: call.call.caller) {
        return fail(requestID, error, &node)
      }
      calls.move(requestID, to: .proposed)
      node.queue.inputs.append(.changeMembership(change, requestID))
    case .raiseLevel(let level) where node.core.isLeader:
      guard node.isEstablishedLeader else { return hold(requestID, &node) }
      calls.move(requestID, to: .proposed)
      delegatedWork.append(.level(requestID, level))
    case .write, .membership, .services, .takeSnapshot, .transferLeadership, .changeMembership,
      .raiseLevel:
      forward(requestID, call, &node)
    }
  }

  /// Returns whether a pipelined write may be sent now. Otherwise it is queued or has failed.
  private mutating func admit(
    _ requestID: RequestID, _ call: InFlightCall, of pipeline: UInt64, _ node: inout ReplicaState
  ) -> Bool {
    let term = call.isWrite ? node.core.term : nil
    switch pipelines.admit(requestID, of: pipeline, orderedIn: term) {
    case .send: return true
    case .overtaken: fail(requestID, .overtaken, &node)
    case .wait:
      // Time spent waiting for other writes does not count toward `leaderTimeout`.
      calls.move(requestID, to: .queued(since: node.now))
      enqueue(requestID, &node)
    }
    return false
  }

  /// Queues a request until a leader is known. The request must not have taken effect yet. If a
  /// peer forwarded the request, it is rejected instead, so that no request is forwarded twice.
  private mutating func enqueue(_ requestID: RequestID, _ node: inout ReplicaState) {
    guard let call = calls[requestID] else { return }
    if let error = node.supersededError { return fail(requestID, error, &node) }
    if case .peer = call.origin { return fail(requestID, .notLeader(node.leaderHint), &node) }
    hold(requestID, &node)
  }

  private mutating func hold(_ requestID: RequestID, _ node: inout ReplicaState) {
    if calls.stage(of: requestID)?.isQueued == false {
      calls.move(requestID, to: .queued(since: node.now))
    }
    if let pipeline = calls[requestID]?.call.pipeline {
      pipelines.markUnsent(requestID, of: pipeline)
    }
    queued.append(requestID)
    nextRetry = min(nextRetry, node.now + node.settings.consensus.heartbeat)
  }

  private mutating func retryQueued(_ node: inout ReplicaState) {
    let waiting = queued
    queued.removeAll(keepingCapacity: true)
    nextRetry = .distantFuture
    for requestID in waiting {
      guard let call = calls[requestID], case .queued(let since) = call.stage else { continue }
      if node.now >= since + node.settings.leaderTimeout {
        fail(requestID, .noQuorum, &node)
      } else if node.core.leader == nil {
        enqueue(requestID, &node)
      } else {
        route(requestID, call, &node)
      }
    }
  }

  mutating func roleChanged(_ node: inout ReplicaState) {
    forwarder.roleChanged(&node)
    filter.observeRole(&node)
    confirmTransfers(&node)
    retrySoon(&node)
  }

  private mutating func retrySoon(_ node: inout ReplicaState) {
    if node.core.leader != nil, !queued.isEmpty { nextRetry = node.now }
  }

  mutating func wasRejected(_ rejection: RejectedRequest, _ node: inout ReplicaState) {
    switch rejection.reason {
    case .notLeader: enqueue(rejection.ticket, &node)
    case .overloaded: fail(rejection.ticket, .leaderOverloaded, &node)
    }
  }

  // MARK: Writes

  private mutating func write(
    _ requestID: RequestID, _ command: Bytes, _ call: InFlightCall, _ node: inout ReplicaState
  ) {
    guard !Command.isSigned(command) else { return fail(requestID, .callerNotAllowed, &node) }
    if let error = node.spaceRejection(of: command, by: call.call.caller) {
      let response = node.response(to: command, by: call.call.caller, rejectedWith: error)
      return finish(requestID, response, &node)
    }
    let signed = call.call.caller.map { Command.signed(command, by: $0) } ?? command
    calls.move(requestID, to: .proposed)
    node.queue.proposals.append(Proposal(ticket: requestID, payload: .command(signed)))
  }

  /// Records the log position assigned to a call's proposal.
  /// - Returns: False if the proposal belongs to no pending call.
  mutating func wasAppended(_ appended: AppendedProposal) -> Bool {
    guard calls.stage(of: appended.ticket) != nil else { return false }
    calls.move(appended.ticket, to: .appended(appended.position))
    writes.add(appended)
    return true
  }

  /// Completes the pending write that `entry` holds, and retries the writes that it rules out.
  mutating func settle(_ entry: Entry, _ result: CommandResult?, _ node: inout ReplicaState) {
    if forwarder.hasTrackedWrites {
      for resolution in forwarder.settle(entry, result, &node) { apply(resolution, &node) }
    }
    if !queued.isEmpty {
      switch entry.payload {
      case .termStart, .level: retrySoon(&node)
      case .command, .genesis, .membership, .address, .snapshotMark: break
      }
    }
    guard !writes.isEmpty else { return }
    var lost: [RequestID] = []
    var applied: RequestID?
    writes.settle(entry.position) { outcome in
      switch outcome {
      case .applied(let requestID): applied = requestID
      case .overwritten(let requestID): lost.append(requestID)
      }
    }
    if let applied {
      if let result {
        finish(applied, .written(result), &node)
      } else if case .changeMembership? = calls[applied]?.call.request {
        finish(applied, node.membershipResponse, &node)
      } else if case .raiseLevel? = calls[applied]?.call.request {
        finish(applied, .levelRaised(node.store.level), &node)
      }
    }
    // Retry the overwritten writes. Their original entries can never be committed, so they cannot
    // be applied twice.
    for requestID in lost { apply(.retry(requestID, immediately: true), &node) }
  }

  // MARK: Reads

  private mutating func read(
    _ requestID: RequestID, _ call: InFlightCall, _ consistency: Consistency,
    _ node: inout ReplicaState
  ) {
    guard node.core.isStateValid else { return fail(requestID, .corruptState, &node) }
    if consistency == .stale {
      guard !node.isIsolated else { return fail(requestID, .isolated, &node) }
      // Serve the stale read locally only if this node knows which index it must apply first (see
      // `MonotonicReadBarrier`), and the user does not appear to lack permission. Otherwise fall
      // back to a linearizable read.
      if let floor = node.readFloor.index, node.isReplayingLog || !call.mayLackPermission(&node) {
        return handleReadReady(ConfirmedRead(ticket: requestID, index: floor), &node)
      }
    }
    guard node.core.leader != nil else { return enqueue(requestID, &node) }
    calls.move(requestID, to: .reading)
    if consistency == .lease {
      node.queue.leaseReads.append(requestID)
    } else {
      node.queue.reads.append(requestID)
    }
  }

  mutating func handleReadReady(_ read: ConfirmedRead, _ node: inout ReplicaState) {
    guard node.core.isStateValid else { return fail(read.ticket, .corruptState, &node) }
    let index = max(read.index, calls.minIndex(of: read.ticket) ?? .zero)
    guard index <= node.store.appliedIndex else {
      guard calls.stage(of: read.ticket) != nil else { return }
      calls.move(read.ticket, to: .ready(index))
      return waitingReads.insert(read.ticket, awaiting: index)
    }
    serve(read.ticket, &node)
  }

  mutating func serveWaitingReads(_ node: inout ReplicaState) {
    guard !waitingReads.isEmpty else { return }
    let applied = node.store.appliedIndex
    for requestID in waitingReads.removeAll(awaiting: .zero...applied) { serve(requestID, &node) }
  }

  /// Fails the reads that wait for an index after `index`.
  mutating func failWaitingReads(
    after index: LogIndex = .zero, _ error: ClientError, _ node: inout ReplicaState
  ) {
    for requestID in waitingReads.removeAll(awaiting: index.next...LogIndex(.max)) {
      fail(requestID, error, &node)
    }
  }

  private mutating func serve(_ requestID: RequestID, _ node: inout ReplicaState) {
    guard let call = calls.remove(requestID) else { return }
    if node.store.requiresAuthentication, let denial = call.readDenial(&node) {
      return respond(.failed(ClientError(denial)), to: call, requestID, &node)
    }
    if let transaction = call.readOnly?.transaction {
      guard node.store.isScan(transaction) else {
        return respond(.written(node.store.evaluate(transaction)), to: call, requestID, &node)
      }
      calls.restore(call, as: requestID)
      return scan(requestID, .transaction(requestID, transaction), until: call.deadline, &node)
    }
    if case .examine(.history(let query), _) = call.call.request {
      calls.restore(call, as: requestID)
      let work = BackgroundKVStoreJob.StoreOperation.history(requestID, query, call.call.caller)
      return scan(requestID, work, until: call.deadline, &node)
    }
    if case .examine(let request, _) = call.call.request {
      return deliver(node.store.respond(request, for: call.call.caller), to: call.origin, &node)
    }
    if case .services(let request) = call.call.request {
      return delegatedWork.append(.serviceRequest(request, call.origin))
    }
    guard case .read(let query, _) = call.call.request else {
      preconditionFailure("ClientRequestCoordinator: \(requestID) is not a read, but \(call.stage)")
    }
    guard !node.store.isScan(query) else {
      calls.restore(call, as: requestID)
      return scan(requestID, .range(requestID, query), until: call.deadline, &node)
    }
    do throws(StoreRejection) {
      deliver(.range(try node.store.read(query)), to: call.origin, &node)
    } catch {
      deliver(.failed(ClientError(error)), to: call.origin, &node)
    }
  }

  private mutating func scan(
    _ requestID: RequestID, _ work: BackgroundKVStoreJob.StoreOperation, until deadline: Instant,
    _ node: inout ReplicaState
  ) {
    let (limits, user) = (node.settings.limits, calls[requestID]?.call.caller?.name)
    let share = FairShare(limit: limits.scans, reserve: limits.scanReserve)
    guard share.admits(1, total: scans.count, own: scans.count { $0.user == user }) else {
      return fail(requestID, .tooManyScans, &node)
    }
    scans.append((requestID, user))
    calls.move(requestID, to: .scanning)
    node.offload(work, until: deadline)
  }

  mutating func scanned(_ requestID: RequestID, _ reply: ClientReply, _ node: inout ReplicaState) {
    guard let index = scans.firstIndex(where: { $0.id == requestID }) else {
      preconditionFailure("ClientRequestCoordinator: more scans finished than started")
    }
    scans.remove(at: index)
    guard calls.stage(of: requestID) == .scanning else { return }
    guard node.core.isStateValid else { return fail(requestID, .corruptState, &node) }
    guard let call = calls.remove(requestID) else { return }
    respond(reply, to: call, requestID, &node)
  }

  // MARK: Forwarding

  private mutating func forward(
    _ requestID: RequestID, _ call: InFlightCall, _ node: inout ReplicaState
  ) {
    if case .peer = call.origin { return enqueue(requestID, &node) }
    guard let leader = node.core.leader, leader != node.settings.id else {
      return enqueue(requestID, &node)
    }
    let attempt = forwarder.forward(requestID, call.call, to: leader, &node)
    calls.markForwarded(requestID, to: leader, attempt: attempt)
  }

  mutating func receiveForwarded(
    _ message: PeerRPCMessage, from peer: NodeID, _ node: inout ReplicaState
  ) {
    let origin = InFlightCall.Requester.peer(peer, id: message.id)
    let call: ClientCall
    do throws(BinaryDecodingError) { call = try ClientCall(decoding: message.bytes) } catch {
      return deliver(.failed(.unreadableCall(error)), to: origin, &node)
    }
    if case .write(let command) = call.request, Command.isForwarded(command) {
      guard let id = ForwardedWriteID(of: command), id.node == peer else {
        return deliver(.failed(.forwardedIDNotAllowed), to: origin, &node)
      }
      guard filter.admit(id, &node) else { return }
    }
    guard !node.hasRemoved(peer) else { return deliver(.failed(.notMember), to: origin, &node) }
    begin(call, origin, &node)
  }

  /// Passes the leader's response on to the client.
  mutating func relay(_ response: PeerRPCMessage, from peer: NodeID, _ node: inout ReplicaState) {
    if let resolution = forwarder.receive(response, from: peer, &node) { apply(resolution, &node) }
  }

  mutating func notSent(_ frame: PeerFrame, _ node: inout ReplicaState) {
    if let resolution = forwarder.notSent(frame, &node) { apply(resolution, &node) }
  }

  mutating func linkLost(_ peer: NodeID, _ loss: PeerDisconnect, _ node: inout ReplicaState) {
    // Calls forwarded earlier in this event-loop iteration have not left the replica yet.
    var unsent = loss.unsent
    node.effects.frames.removeAll { outbound in
      guard outbound.to == peer, case .forward = outbound.frame else { return false }
      unsent.append(outbound.frame)
      return true
    }
    for frame in unsent { notSent(frame, &node) }
    for resolution in forwarder.linkLost(peer, &calls, &node) { apply(resolution, &node) }
  }

  private mutating func apply(_ resolution: RequestForwarder.Resolution, _ node: inout ReplicaState)
  {
    switch resolution {
    case .fail(let requestID, let error): fail(requestID, error, &node)
    case .retry(let requestID, let immediately):
      enqueue(requestID, &node)
      if immediately { retrySoon(&node) }
    case .respond(let requestID, let reply):
      // Delay the response until this node has written the snapshot too, because the client may
      // download it from this node next.
      if case .snapshotTaken(let position, _) = reply.body, position.index > newestSnapshot {
        return calls.move(requestID, to: .snapshotting(position.index))
      }
      guard let call = calls.remove(requestID) else { return }
      respond(
        ClientReply(header: reply.header, body: call.adjustedForResend(reply.body)), to: call,
        requestID, &node)
    }
  }

  /// Cancels the internal requests (service address health reports) that this node sent to former
  /// leaders. No response is delivered for them.
  /// - Returns: Whether any request was canceled.
  mutating func cancelOwnCalls(newLeader leader: NodeID) -> Bool {
    let count = calls.count
    for (requestID, call) in calls.all where call.origin == .selfIssued {
      if case .forwarded(let peer) = call.stage, peer != leader {
        _ = calls.remove(requestID)
        forwarder.cancel(call.attempt)
      }
    }
    return calls.count < count
  }

  // MARK: Administration

  private mutating func transfer(
    _ requestID: RequestID, to target: NodeID?, since start: Instant, _ node: inout ReplicaState
  ) {
    guard node.core.isLeader else { return enqueue(requestID, &node) }
    if let target, node.core.membership?.isVoter(target) != true {
      return fail(requestID, .notVoter(target), &node)
    }
    switch LeaderTransferEligibility(of: target, since: start, &node) {
    case .accepted: break
    case .rejected: return fail(requestID, .unfitSuccessor(target), &node)
    case .pending:
      calls.move(requestID, to: .proposed)
      return pendingTransfers.append((requestID, target, start))
    }
    if let target, target == node.settings.id {
      return finish(requestID, .transferred(to: target), &node)
    }
    calls.move(requestID, to: .transferring)
    delegatedWork.append(.transfer(to: target))
  }

  mutating func transferEnded(_ outcome: LeaderTransferOutcome, _ node: inout ReplicaState) {
    for (requestID, call) in calls.all where call.stage == .transferring {
      switch outcome {
      case .handedOver(let target):
        if case .transferLeadership(let wanted?) = call.call.request, wanted != target {
          // The request joined another handover, so the next leader must carry it out.
          enqueue(requestID, &node)
        } else {
          calls.move(requestID, to: .awaitingSuccessor(target))
          unconfirmedTransfers.append(requestID)
        }
      case .unanswered(let target): fail(requestID, .transferUnconfirmed(by: target), &node)
      case .abandoned, .notLeader: fail(requestID, .transferAbandoned(node.leaderHint), &node)
      }
    }
  }

  /// Responds to transfer requests once the next leader is known. The target's candidacy deposes
  /// this node, but the target can still lose the election.
  private mutating func confirmTransfers(_ node: inout ReplicaState) {
    guard let leader = node.core.leader else { return }
    for requestID in unconfirmedTransfers {
      guard case .awaitingSuccessor(let target)? = calls.stage(of: requestID) else { continue }
      // No other winner counts, even if the request named no target: it may be unfit to lead.
      if leader == target {
        finish(requestID, .transferred(to: leader), &node)
      } else {
        fail(requestID, .transferLost(by: target, to: leader, node.leaderHint), &node)
      }
    }
    unconfirmedTransfers = []
  }

  mutating func wasRejected(_ rejection: RejectedMembershipChange, _ node: inout ReplicaState) {
    guard let error = ClientError(rejection, leader: node.leaderHint) else {
      return enqueue(rejection.ticket, &node)
    }
    fail(rejection.ticket, error, &node)
  }

  /// Fails the membership change that the Raft core has deferred until a leadership transfer, if
  /// its requester cannot wait for that. It does not count as a failed write, because the requester
  /// repeats it.
  /// - Returns: Whether there was such a change. The caller must then withdraw it from the core.
  mutating func rejectChangeAwaitingTransfer(_ node: inout ReplicaState) -> Bool {
    guard let requestID = node.core.pendingChangeRequest,
      calls[requestID]?.call.waitsForTransfer == false, let call = calls.remove(requestID)
    else { return false }
    deliver(.failed(.transferRequired), to: call.origin, &node)
    return true
  }

  var awaitsSnapshot: Bool { calls.all.contains { $0.value.awaitedSnapshot != nil } }

  mutating func snapshotWritten(_ position: LogPosition, bytes: UInt64, _ node: inout ReplicaState)
  {
    newestSnapshot = max(newestSnapshot, position.index)
    for requestID in calls.awaitingSnapshot() {
      guard let wanted = calls[requestID]?.awaitedSnapshot, wanted <= position.index else {
        continue
      }
      finish(requestID, .snapshotTaken(position, bytes: bytes), &node)
    }
  }

  mutating func failSnapshots(_ error: ClientError, _ node: inout ReplicaState) {
    for requestID in calls.awaitingSnapshot() {
      fail(requestID, error, &node)
    }
  }

  /// Resolves the pending calls affected when the leader's snapshot replaces the log.
  mutating func snapshotInstalled(at position: LogPosition, _ node: inout ReplicaState) {
    let index = position.index
    for resolution in forwarder.snapshotInstalled(at: position) { apply(resolution, &node) }
    newestSnapshot = max(newestSnapshot, index)
    for requestID in writes.forget(through: index) { fail(requestID, .logReplaced, &node) }
    // Retry snapshot requests that wait for an index covered by the installed snapshot. This node
    // will never apply the `snapshotMark` entry that would complete them.
    for (requestID, call) in calls.all where call.awaitedSnapshot.map({ $0 <= index }) == true {
      enqueue(requestID, &node)
    }
    serveWaitingReads(&node)
  }

  // MARK: Completion

  mutating func handleDeadlines(_ node: inout ReplicaState) {
    for requestID in calls.expired(at: node.now) {
      guard let call = calls[requestID] else { continue }
      fail(
        requestID, .timeout(of: call, electionTimeout: node.settings.consensus.maxElectionTimeout),
        &node)
    }
    if !waitingReads.isEmpty, node.isRemoved {
      // A removed member receives no more entries.
      failWaitingReads(after: node.core.commit, .notMember, &node)
    }
    if node.now >= forwarder.nextDeadline {
      for resolution in forwarder.handleDeadlines(&calls, &node) { apply(resolution, &node) }
    }
    if node.now >= nextRetry { retryQueued(&node) }
    guard !pendingTransfers.isEmpty else { return }
    let pending = pendingTransfers
    pendingTransfers = []
    for (requestID, target, start) in pending where calls.stage(of: requestID) == .proposed {
      transfer(requestID, to: target, since: start, &node)
    }
  }

  /// Fails all calls at shutdown.
  mutating func failAll(_ node: inout ReplicaState) {
    for (requestID, call) in calls.all {
      fail(requestID, .stopping(during: call, leader: node.leaderHint), &node)
    }
  }

  mutating func fail(_ requestID: RequestID, _ error: ClientError, _ node: inout ReplicaState) {
    var error = error
    if error.code == .noQuorum, error.outcome == .notApplied, node.isRemoved {
      error = .notMember
    } else if error == .noQuorum, node.awaitsUpgrade {
      error = .upgradeRequired(from: node.store.level)
    } else if error == .noQuorum, !node.isLive, node.core.leader != nil, !node.core.isLeader {
      error = .replayingLog
    } else if error == .noQuorum, node.readFloor.index == nil, calls[requestID]?.isStaleRead == true
    {
      error = .staleStateWithoutLeader
    } else if error == .noQuorum, node.core.leader != nil, calls[requestID]?.call.pipeline != nil {
      error = .pipelineStalled
    }
    finish(requestID, .failed(error), &node)
  }

  mutating func finish(_ requestID: RequestID, _ body: ClientReply.Body, _ node: inout ReplicaState)
  {
    guard let call = calls.remove(requestID) else { return }
    if case .ready(let index) = call.stage { waitingReads.remove(requestID, awaiting: index) }
    if case .forwarded = call.stage { forwarder.cancel(call.attempt) }
    if case .failed = body, call.isWrite { failedWrites += 1 }
    respond(call.adjustedForResend(body), to: call, requestID, &node)
  }

  private mutating func respond(
    _ body: ClientReply.Body, to call: InFlightCall, _ requestID: RequestID,
    _ node: inout ReplicaState
  ) {
    respond(ClientReply(header: node.header, body: body), to: call, requestID, &node)
  }

  /// Responds to a call that has been removed from `calls`. Every write must end here.
  private mutating func respond(
    _ reply: ClientReply, to call: InFlightCall, _ requestID: RequestID, _ node: inout ReplicaState
  ) {
    if let pipeline = call.call.pipeline,
      pipelines.remove(requestID, of: pipeline, result: reply.body)
    {
      retrySoon(&node)
    }
    deliver(reply, to: call.origin, &node)
  }

  mutating func deliver(
    _ body: ClientReply.Body, to origin: InFlightCall.Requester, _ node: inout ReplicaState
  ) {
    deliver(ClientReply(header: node.header, body: body), to: origin, &node)
  }

  private mutating func deliver(
    _ reply: ClientReply, to origin: InFlightCall.Requester, _ node: inout ReplicaState
  ) {
    switch origin {
    case .local(let tag): node.effects.responses.append(OutboundClientReply(tag: tag, reply: reply))
    case .selfIssued: delegatedWork.append(.serviceResponse(reply.body))
    case .peer(let peer, let id):
      node.send(.forwardReply(PeerRPCMessage(id: id, bytes: reply.encoded()[...])), to: peer)
    }
  }
}
