internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes

/// Every call from its arrival to its response. However a write ends, the response says whether it
/// was applied, was not, or may have been.
struct Requests: Sendable {
  /// A step of a call that another part of the replica carries out.
  enum Handoff: Sendable {
    case snapshot
    case level(Ticket, Level?)
    case status(Ticket)
    /// A quorum has confirmed that this node leads.
    case serviceQuestion(ServiceQuestion, Call.Origin)
    /// To a call of `Call.Origin.own`.
    case serviceResponse(ClientReply.Body)
  }

  private(set) var calls = CallTable()
  /// Added to every ticket that is sent to another node. Tickets start at the same number in every
  /// process, and a response to an earlier process may still be in flight (pitfall 60).
  private let idOffset: UInt64
  private var writes = PendingWrites()
  /// Calls that wait for a leader.
  private var queued: [Ticket] = []
  private var nextRetry = Instant.distantFuture
  private var deposed = DeposedLeaders()
  /// Reads that wait until an index is applied.
  private(set) var waitingReads: [ReadReady] = []
  /// Long reads in progress on another thread.
  private var scans = 0
  private var handoffs: [Handoff] = []
  /// Leadership transfers whose `SuccessorCheck` is pending.
  private var pendingTransfers: [(ticket: Ticket, target: NodeID?, start: Instant)] = []
  private var newestSnapshot = LogIndex.zero
  /// Of the newest write that a leader has acknowledged through this node, which may not have
  /// applied it yet.
  private(set) var newestRelayed: ReplyStamp?
  private(set) var failedWrites: UInt64 = 0

  var leaderChanges: UInt64 { deposed.changes }

  init(idOffset: UInt64) { self.idOffset = idOffset }

  var nextDeadline: Instant { min(calls.nextDeadline, nextRetry, deposed.deadline) }
  var hasHandoffs: Bool { !handoffs.isEmpty }

  mutating func takeHandoff() -> Handoff? { handoffs.isEmpty ? nil : handoffs.removeFirst() }

  func remoteID(of ticket: Ticket) -> UInt64 { ticket &+ idOffset }
  func ticket(ofRemote id: UInt64) -> Ticket { id &- idOffset }

  // MARK: Routing

  mutating func begin(_ call: ClientCall, _ origin: Call.Origin, _ node: inout ReplicaState) {
    guard calls.count < node.settings.limits.calls else {
      return deliver(.failed(.tooManyRequests), to: origin, &node)
    }
    guard !node.isStopping else {
      return deliver(.failed(.stopping(leader: node.leaderHint)), to: origin, &node)
    }
    let wanted = min(call.timeoutMilliseconds, node.settings.limits.timeoutMilliseconds)
    let timeout = TimeSpan.milliseconds(UInt64(max(1, wanted)))
    var call = Call(call: call, origin: origin, deadline: node.now + timeout, stage: .offered)
    if case .write(let command) = call.call.request {
      call.readOnly = Command.readOnlyTransaction(in: command).map(ReadOnlyTransaction.init)
    }
    route(calls.add(call), call, &node)
  }

  /// Sends a call into the log, to the leader, or into the queue until there is a leader.
  private mutating func route(_ ticket: Ticket, _ call: Call, _ node: inout ReplicaState) {
    if call.call.caller != nil, call.isTooEarly(&node) { return enqueue(ticket, &node) }
    if node.store.asksWhoCalls, let denial = call.denial(&node) {
      return fail(ticket, ClientError(denial), &node)
    }
    switch call.call.request {
    case .read(_, let consistency), .examine(_, let consistency):
      read(ticket, call, consistency, &node)
    case .write where call.readOnly != nil:
      read(ticket, call, call.call.transactionConsistency, &node)
    case .write(let command) where node.core.isLeader: write(ticket, command, call, &node)
    case .clusterStatus:
      calls.move(ticket, to: .gathering)
      handoffs.append(.status(ticket))
    case .watch, .awaitChange: fail(ticket, .needsSubscription, &node)
    case .membership where node.core.isLeader || node.core.leader == nil:
      finish(ticket, node.membershipResponse, &node)
    case .services where node.core.isLeader:
      calls.move(ticket, to: .reading)
      node.queue.reads.append(ticket)
    case .takeSnapshot where node.core.isLeader:
      // A snapshot that is being written may be older than the request; the next mark's is not.
      calls.move(ticket, to: .snapshotting(node.core.log.last.index.next))
      handoffs.append(.snapshot)
    case .transferLeadership(let target) where node.core.isLeader:
      transfer(ticket, to: target, since: node.now, &node)
    case .changeMembership(let change) where node.core.isLeader:
      if let error = call.moveRejection(&node) { return fail(ticket, error, &node) }
      calls.move(ticket, to: .offered)
      node.queue.inputs.append(.changeMembership(change, ticket))
    case .raiseLevel(let level) where node.core.isLeader:
      calls.move(ticket, to: .offered)
      handoffs.append(.level(ticket, level))
    case .write, .membership, .services, .takeSnapshot, .transferLeadership, .changeMembership,
      .raiseLevel:
      forward(ticket, call, &node)
    }
  }

  /// Keeps a call that has had no effect until a leader is known. One that another node forwarded
  /// goes back instead, so that no call is forwarded twice.
  private mutating func enqueue(_ ticket: Ticket, _ node: inout ReplicaState) {
    guard let call = calls[ticket] else { return }
    if let error = node.supersededError { return fail(ticket, error, &node) }
    if case .peer = call.origin { return fail(ticket, .notLeader(node.leaderHint), &node) }
    if case .queued = call.stage {} else { calls.move(ticket, to: .queued(since: node.now)) }
    queued.append(ticket)
    nextRetry = min(nextRetry, node.now + node.settings.consensus.heartbeat)
  }

  private mutating func retryQueued(_ node: inout ReplicaState) {
    let waiting = queued
    queued.removeAll(keepingCapacity: true)
    nextRetry = .distantFuture
    for ticket in waiting {
      guard let call = calls[ticket], case .queued(let since) = call.stage else { continue }
      if node.now >= since + node.settings.leaderPatience {
        fail(ticket, .noQuorum, &node)
      } else if node.core.leader == nil {
        enqueue(ticket, &node)
      } else {
        route(ticket, call, &node)
      }
    }
  }

  mutating func roleChanged(_ node: inout ReplicaState) {
    deposed.observe(
      node.core.leader, at: node.now, gracePeriod: node.settings.consensus.electionMost)
    if node.core.leader != nil, !queued.isEmpty { nextRetry = node.now }
  }

  mutating func wasRejected(_ refused: Refused, _ node: inout ReplicaState) {
    switch refused.reason {
    case .notLeader: enqueue(refused.ticket, &node)
    case .overloaded: fail(refused.ticket, .leaderOverloaded, &node)
    }
  }

  // MARK: Writes

  private mutating func write(
    _ ticket: Ticket, _ command: Bytes, _ call: Call, _ node: inout ReplicaState
  ) {
    guard !node.diskIsFull else { return fail(ticket, .diskFull, &node) }
    if node.memoryIsShort, (try? Command(decoding: command))?.operation.addsData == true {
      return fail(ticket, .memoryFull(at: node.store.level), &node)
    }
    guard !Command.isSigned(command) else { return fail(ticket, .namesCaller, &node) }
    var signed = command
    if let caller = call.call.caller, node.store.level > Level(2) {
      signed = Command.signed(command, by: caller)
    }
    calls.move(ticket, to: .offered)
    node.queue.proposals.append(Proposal(ticket: ticket, payload: .command(signed)))
  }

  /// - Returns: false if the entry belongs to no call.
  mutating func wasAppended(_ appended: Appended) -> Bool {
    guard calls.stage(of: appended.ticket) != nil else { return false }
    calls.move(appended.ticket, to: .appended(appended.position))
    writes.add(appended)
    return true
  }

  /// Responds to the writes whose outcome the committed entry at `position` decides.
  mutating func settle(
    _ position: LogPosition, _ result: CommandResult?, _ node: inout ReplicaState
  ) {
    guard !writes.isEmpty else { return }
    var lost: [Ticket] = []
    var applied: Ticket?
    writes.settle(position) { fate in
      switch fate {
      case .applied(let ticket): applied = ticket
      case .overwritten(let ticket): lost.append(ticket)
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
    // Their entries will never be committed, so they may be proposed again.
    for ticket in lost { enqueue(ticket, &node) }
  }

  // MARK: Reads

  private mutating func read(
    _ ticket: Ticket, _ call: Call, _ consistency: Consistency, _ node: inout ReplicaState
  ) {
    guard node.core.stateIsSound else { return fail(ticket, .corruptState, &node) }
    if consistency == .stale {
      guard !node.isCutOff else { return fail(ticket, .cutOff, &node) }
      // Otherwise it is served like a linearizable read.
      if let floor = node.readFloor.index, node.isRewound || !call.mayLackPermission(&node) {
        return isReady(ReadReady(ticket: ticket, index: floor), &node)
      }
    }
    guard node.core.leader != nil else { return enqueue(ticket, &node) }
    calls.move(ticket, to: .reading)
    if consistency == .lease {
      node.queue.leaseReads.append(ticket)
    } else {
      node.queue.reads.append(ticket)
    }
  }

  mutating func isReady(_ read: ReadReady, _ node: inout ReplicaState) {
    guard node.core.stateIsSound else { return fail(read.ticket, .corruptState, &node) }
    let index = max(read.index, calls.minIndex(of: read.ticket) ?? .zero)
    guard index <= node.store.appliedIndex else {
      calls.move(read.ticket, to: .ready(index))
      return waitingReads.append(ReadReady(ticket: read.ticket, index: index))
    }
    serve(read.ticket, &node)
  }

  mutating func serveWaitingReads(_ node: inout ReplicaState) {
    guard !waitingReads.isEmpty else { return }
    let applied = node.store.appliedIndex
    let due = waitingReads.filter { $0.index <= applied }
    waitingReads.removeAll { $0.index <= applied }
    for read in due { serve(read.ticket, &node) }
  }

  /// The state has turned out to be corrupt.
  mutating func failWaitingReads(_ node: inout ReplicaState) {
    for read in waitingReads { fail(read.ticket, .corruptState, &node) }
    waitingReads = []
  }

  private mutating func serve(_ ticket: Ticket, _ node: inout ReplicaState) {
    guard let call = calls.remove(ticket) else { return }
    if node.store.asksWhoCalls, let denial = call.readDenial(&node) {
      return deliver(.failed(ClientError(denial)), to: call.origin, &node)
    }
    if let transaction = call.readOnly?.transaction {
      guard node.store.isScan(transaction) else {
        return deliver(.written(node.store.evaluate(transaction)), to: call.origin, &node)
      }
      calls.restore(call, as: ticket)
      return scan(ticket, .transaction(ticket, transaction), until: call.deadline, &node)
    }
    if case .examine(let question, _) = call.call.request {
      return deliver(node.store.examine(question, for: call.call.caller), to: call.origin, &node)
    }
    if case .services(let question) = call.call.request {
      return handoffs.append(.serviceQuestion(question, call.origin))
    }
    guard case .read(let query, _) = call.call.request else {
      preconditionFailure("Requests: \(ticket) is not a read, but \(call.stage)")
    }
    guard !node.store.isScan(query) else {
      calls.restore(call, as: ticket)
      return scan(ticket, .range(ticket, query), until: call.deadline, &node)
    }
    do throws(StoreRefusal) {
      deliver(.range(try node.store.read(query)), to: call.origin, &node)
    } catch {
      deliver(.failed(ClientError(error)), to: call.origin, &node)
    }
  }

  private mutating func scan(
    _ ticket: Ticket, _ work: Scan.Work, until deadline: Instant, _ node: inout ReplicaState
  ) {
    guard scans < node.settings.limits.scans else { return fail(ticket, .tooManyScans, &node) }
    scans += 1
    calls.move(ticket, to: .scanning)
    node.offload(work, until: deadline)
  }

  mutating func scanned(_ ticket: Ticket, _ reply: ClientReply, _ node: inout ReplicaState) {
    scans -= 1
    precondition(scans >= 0, "Requests: more scans finished than started")
    guard calls.stage(of: ticket) == .scanning else { return }
    guard node.core.stateIsSound else { return fail(ticket, .corruptState, &node) }
    guard let call = calls.remove(ticket) else { return }
    deliver(reply, to: call.origin, &node)
  }

  // MARK: Forwarding

  private mutating func forward(_ ticket: Ticket, _ call: Call, _ node: inout ReplicaState) {
    if case .peer = call.origin { return enqueue(ticket, &node) }
    guard let leader = node.core.leader, leader != node.settings.id else {
      return enqueue(ticket, &node)
    }
    calls.move(ticket, to: .forwarded(leader))
    let bytes = call.call.encoded()[...]
    node.send(.forward(PeerCall(id: remoteID(of: ticket), bytes: bytes)), to: leader)
  }

  mutating func receiveForwarded(_ call: PeerCall, from peer: NodeID, _ node: inout ReplicaState) {
    do throws(DecodingFault) {
      begin(try ClientCall(decoding: call.bytes), .peer(peer, id: call.id), &node)
    } catch {
      deliver(.failed(.unreadableCall(error)), to: .peer(peer, id: call.id), &node)
    }
  }

  /// Passes the leader's response on to the client.
  mutating func relay(_ response: PeerCall, from peer: NodeID, _ node: inout ReplicaState) {
    let ticket = ticket(ofRemote: response.id)
    guard calls.stage(of: ticket) == .forwarded(peer) else { return }
    let reply: ClientReply
    do throws(DecodingFault) { reply = try ClientReply(decoding: response.bytes) } catch {
      return fail(ticket, .unreadableResponse(error), &node)
    }
    switch reply.body {
    case .failed(let error) where error.code == .notLeader && error.outcome == .notApplied:
      return enqueue(ticket, &node)
    // The client may download the file from this node next.
    case .snapshotTaken(let position, _) where position.index > newestSnapshot:
      return calls.move(ticket, to: .snapshotting(position.index))
    case .written where reply.stamp.index > newestRelayed?.index ?? .zero:
      newestRelayed = reply.stamp
    case _: break
    }
    guard let call = calls.remove(ticket) else { return }
    deliver(
      ClientReply(stamp: reply.stamp, body: call.qualified(reply.body)), to: call.origin, &node)
  }

  /// The frame certainly did not leave, so the call in it had no effect.
  mutating func notSent(_ frame: PeerFrame, to peer: NodeID, _ node: inout ReplicaState) {
    guard case .forward(let call) = frame else { return }
    let ticket = ticket(ofRemote: call.id)
    if calls.stage(of: ticket) == .forwarded(peer) { enqueue(ticket, &node) }
  }

  /// Calls that were sent may have reached the leader, so they are not sent again (pitfall 60).
  mutating func linkLost(_ peer: NodeID, _ loss: LinkLoss, _ node: inout ReplicaState) {
    for frame in loss.unsent { notSent(frame, to: peer, &node) }
    for (ticket, call) in calls.all where call.stage == .forwarded(peer) {
      fail(ticket, .linkLost(during: call), &node)
    }
  }

  /// Sends to the new leader what is safe to repeat, and reports the rest as unknown.
  private mutating func resolveForwarded(newLeader leader: NodeID, _ node: inout ReplicaState) {
    for (ticket, call) in calls.all {
      guard case .forwarded(let peer) = call.stage, peer != leader else { continue }
      guard !call.hasEffect || call.isRenewal else {
        fail(ticket, .leaderChanged(during: call, node.leaderHint), &node)
        continue
      }
      if call.hasEffect { calls.markResent(ticket) }
      enqueue(ticket, &node)
      nextRetry = node.now
    }
  }

  /// Drops this node's own calls to former leaders, without a response.
  /// - Returns: whether there were any.
  mutating func cancelOwnCalls(newLeader leader: NodeID) -> Bool {
    let count = calls.count
    for (ticket, call) in calls.all where call.origin == .own {
      if case .forwarded(let peer) = call.stage, peer != leader { _ = calls.remove(ticket) }
    }
    return calls.count < count
  }

  // MARK: Administration

  private mutating func transfer(
    _ ticket: Ticket, to target: NodeID?, since start: Instant, _ node: inout ReplicaState
  ) {
    guard node.core.isLeader else { return enqueue(ticket, &node) }
    if let target, node.core.membership?.isVoter(target) != true {
      return fail(ticket, .notVoter(target), &node)
    }
    switch SuccessorCheck(of: target, since: start, &node) {
    case .accepted: break
    case .rejected: return fail(ticket, .unfitSuccessor(target), &node)
    case .pending:
      calls.move(ticket, to: .offered)
      return pendingTransfers.append((ticket, target, start))
    }
    if let target, target == node.settings.id {
      return finish(ticket, .transferred(to: target), &node)
    }
    calls.move(ticket, to: .transferring)
    node.queue.inputs.append(.transfer(to: target))
  }

  mutating func transferEnded(_ outcome: TransferOutcome, _ node: inout ReplicaState) {
    for (ticket, call) in calls.all where call.stage == .transferring {
      switch outcome {
      case .handedOver(let target): finish(ticket, .transferred(to: target), &node)
      case .unanswered(let target): fail(ticket, .transferUnconfirmed(by: target), &node)
      case .abandoned, .notLeader: fail(ticket, .transferAbandoned(node.leaderHint), &node)
      }
    }
  }

  mutating func wasRejected(_ refused: RefusedChange, _ node: inout ReplicaState) {
    guard let error = ClientError(refused, leader: node.leaderHint) else {
      return enqueue(refused.ticket, &node)
    }
    fail(refused.ticket, error, &node)
  }

  var awaitsSnapshot: Bool { calls.all.contains { $0.value.awaitedSnapshot != nil } }

  mutating func snapshotWritten(_ position: LogPosition, bytes: UInt64, _ node: inout ReplicaState)
  {
    newestSnapshot = max(newestSnapshot, position.index)
    for (ticket, call) in calls.all {
      guard let wanted = call.awaitedSnapshot, wanted <= position.index else { continue }
      finish(ticket, .snapshotTaken(position, bytes: bytes), &node)
    }
  }

  mutating func failSnapshots(_ error: ClientError, _ node: inout ReplicaState) {
    for (ticket, call) in calls.all where call.awaitedSnapshot != nil {
      fail(ticket, error, &node)
    }
  }

  /// The leader's snapshot has replaced the log up to `index`.
  mutating func snapshotInstalled(through index: LogIndex, _ node: inout ReplicaState) {
    newestSnapshot = max(newestSnapshot, index)
    for ticket in writes.forget(through: index) { fail(ticket, .logReplaced, &node) }
    // This node will never reach the mark that they wait for.
    for (ticket, call) in calls.all where call.awaitedSnapshot.map({ $0 <= index }) == true {
      enqueue(ticket, &node)
    }
    serveWaitingReads(&node)
  }

  // MARK: Ending

  mutating func passDeadlines(_ node: inout ReplicaState) {
    let expired = calls.expired(at: node.now)
    for ticket in expired {
      guard let call = calls[ticket] else { continue }
      fail(ticket, .timeout(of: call, electionTimeout: node.settings.consensus.electionMost), &node)
    }
    // The index that a read waits for may never come.
    if !expired.isEmpty { waitingReads.removeAll { calls.stage(of: $0.ticket) == nil } }
    if let leader = deposed.successor(at: node.now) { resolveForwarded(newLeader: leader, &node) }
    if node.now >= nextRetry { retryQueued(&node) }
    guard !pendingTransfers.isEmpty else { return }
    let pending = pendingTransfers
    pendingTransfers = []
    for (ticket, target, start) in pending where calls.stage(of: ticket) == .offered {
      transfer(ticket, to: target, since: start, &node)
    }
  }

  /// The node stops.
  mutating func failAll(_ node: inout ReplicaState) {
    for (ticket, call) in calls.all {
      fail(ticket, .stopping(during: call, leader: node.leaderHint), &node)
    }
  }

  mutating func fail(_ ticket: Ticket, _ error: ClientError, _ node: inout ReplicaState) {
    var error = error
    if error.code == .noQuorum, error.outcome == .notApplied, node.isRemoved {
      error = .notMember
    } else if error == .noQuorum, node.readFloor.index == nil, calls[ticket]?.isStaleRead == true {
      error = .rewoundWithoutLeader
    }
    finish(ticket, .failed(error), &node)
  }

  mutating func finish(_ ticket: Ticket, _ body: ClientReply.Body, _ node: inout ReplicaState) {
    guard let call = calls.remove(ticket) else { return }
    if case .failed = body, call.isWrite { failedWrites += 1 }
    deliver(call.qualified(body), to: call.origin, &node)
  }

  mutating func deliver(
    _ body: ClientReply.Body, to origin: Call.Origin, _ node: inout ReplicaState
  ) {
    deliver(ClientReply(stamp: node.stamp, body: body), to: origin, &node)
  }

  private mutating func deliver(
    _ reply: ClientReply, to origin: Call.Origin, _ node: inout ReplicaState
  ) {
    switch origin {
    case .local(let tag): node.effects.answers.append(Answer(tag: tag, reply: reply))
    case .own: handoffs.append(.serviceResponse(reply.body))
    case .peer(let peer, let id):
      node.send(.forwardReply(PeerCall(id: id, bytes: reply.encoded()[...])), to: peer)
    }
  }
}
