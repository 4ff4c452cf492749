internal import AddressOwnership
internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes

/// Forwards calls to the leader and determines their outcome (decision 75).
///
/// A write is tracked: its entry has a `ForwardedWriteID`. If no response
/// arrives, the log decides. Either this node applies the entry, or it first applies an entry of a
/// later term or a later write of its own. `ForwardedWriteFilter` then guarantees that the write
/// will never be applied, so it can be resent.
struct RequestForwarder: Sendable {
  private typealias Attempt = ForwardingAttempts.Attempt

  /// What to do with a call whose attempt has ended.
  enum Resolution: Sendable {
    case respond(RequestID, ClientReply)
    case fail(RequestID, ClientError)
    case retry(RequestID, immediately: Bool)
  }

  /// Identifies this process run. It is also added to the IDs of frames, so that a late response
  /// from before a restart matches no new attempt (pitfall 60).
  private let run: UInt64
  private var lastSequence: UInt64 = 0
  private var attempts = ForwardingAttempts()
  private var leaderTracker = LeaderChangeTracker()
  /// When to forward a no-op write (a barrier), if a tracked write up to `through` still has no
  /// outcome. Applying the no-op proves that the earlier write was lost.
  private var noOpWriteCheck = (time: Instant.distantFuture, through: UInt64(0))
  private var lastNoOpWriteSequence: UInt64?
  /// The header of the latest write response relayed from a leader. This node may not have applied
  /// that write yet.
  private(set) var newestRelayed: ReplyHeader?

  init(run: UInt64) { self.run = run }

  var leaderChanges: UInt64 { leaderTracker.changes }
  var nextDeadline: Instant { min(leaderTracker.deadline, noOpWriteCheck.time) }
  var hasTrackedWrites: Bool { attempts.trackedCount > 0 }

  // MARK: Sending

  /// - Returns: The sequence number of the attempt.
  mutating func forward(
    _ requestID: RequestID, _ call: ClientCall, to leader: NodeID, _ node: inout ReplicaState
  ) -> UInt64 {
    let tracking = send(call, to: leader, &node)
    attempts.append(
      Attempt(
        sequence: lastSequence, requestID: requestID, leader: leader, term: node.core.term,
        committed: node.core.knownCommit, tracking: tracking))
    if noOpWriteCheck.time == .distantFuture {
      scheduleNoOpWrite(at: node.now + node.settings.consensus.maxElectionTimeout)
    }
    return lastSequence
  }

  private mutating func send(_ call: ClientCall, to leader: NodeID, _ node: inout ReplicaState)
    -> ForwardingAttempts.Tracking
  {
    lastSequence += 1
    var (call, tracking) = (call, ForwardingAttempts.Tracking.untracked)
    if case .write(let command) = call.request {
      let id = ForwardedWriteID(
        node: node.settings.id, run: run, term: node.core.term, sequence: lastSequence)
      if let identified = Command.forwarded(command, as: id) {
        (call.request, tracking) = (.write(identified), .complete)
      }
    }
    let bytes = call.encoded()[...]
    node.send(.forward(PeerRPCMessage(id: lastSequence &+ run, bytes: bytes)), to: leader)
    return tracking
  }

  private mutating func scheduleNoOpWrite(at time: Instant) {
    if hasTrackedWrites { noOpWriteCheck = (min(time, noOpWriteCheck.time), lastSequence) }
  }

  /// Forwards a no-op write (a barrier). Applying it proves that earlier unapplied writes were
  /// lost. They would otherwise have no outcome until the next write or term.
  private mutating func forwardNoOpWriteIfNeeded(_ node: inout ReplicaState) {
    let (term, through) = (node.core.term, noOpWriteCheck.through)
    let interval = node.settings.consensus.maxElectionTimeout
    noOpWriteCheck.time = .distantFuture
    scheduleNoOpWrite(at: node.now + interval)
    guard let leader = node.core.leader, !node.core.isLeader else { return }
    if attempts.contains(where: { $0.isTracked && $0.term < term }) {
      // Applying the new term's first entry settles older writes. Request a read index, because an
      // idle leader would otherwise announce that entry's commit only with its next heartbeat.
      node.queue.reads.append(ReplicaState.internalRequestID)
    }
    guard attempts.contains(where: { $0.isTracked && $0.term == term && $0.sequence <= through })
    else { return }
    let barrier = ClientCall(
      .write(Command(.timePasses).encoded()[...]),
      timeoutMilliseconds: UInt32(clamping: interval.milliseconds), caller: .cluster)
    _ = send(barrier, to: leader, &node)
    lastNoOpWriteSequence = lastSequence
  }

  // MARK: Responses and connections

  mutating func receive(_ response: PeerRPCMessage, from peer: NodeID, _ node: inout ReplicaState)
    -> Resolution?
  {
    guard let attempt = attempts[response.id &- run], attempt.leader == peer else { return nil }
    var reply: ClientReply
    do throws(BinaryDecodingError) { reply = try ClientReply(decoding: response.bytes) } catch {
      reply = ClientReply(header: node.header, body: .failed(.unreadableResponse(error)))
    }
    switch reply.body {
    // A leader without space never appended this attempt. The unknown outcome refers to the
    // client's earlier attempts, which this node's log cannot settle, so relay the error.
    case .failed(let error)
    where error.outcome == .unknown && [.memoryFull, .diskFull].contains(error.code): break
    case .failed(let error) where error.outcome == .unknown && attempt.isTracked:
      scheduleNoOpWrite(at: node.now)
      return nil
    case .failed(let error) where error.needsAnotherLeader: return retry(attempt, &node)
    case .written where reply.header.index > newestRelayed?.index ?? .zero:
      newestRelayed = reply.header
    case _: break
    }
    attempts.remove(attempt.sequence)
    return .respond(attempt.requestID, reply)
  }

  /// Retries a call whose frame was never sent.
  mutating func notSent(_ frame: PeerFrame, _ node: inout ReplicaState) -> Resolution? {
    guard case .forward(let message) = frame else { return nil }
    let sequence = message.id &- run
    if sequence == lastNoOpWriteSequence {
      scheduleNoOpWrite(at: node.now + node.settings.consensus.heartbeat)
    }
    return attempts[sequence].map { retry($0, &node) }
  }

  /// A retry in the same term is delayed, because it would probably fail in the same way.
  private mutating func retry(_ attempt: Attempt, _ node: inout ReplicaState) -> Resolution {
    attempts.remove(attempt.sequence)
    return .retry(attempt.requestID, immediately: attempt.term < node.core.term)
  }

  /// Ends the untracked attempts at a peer whose connection closed. The peer may have executed
  /// them, so only calls that are safe to repeat are retried (pitfall 60).
  mutating func linkLost(
    _ peer: NodeID, _ calls: inout InFlightCallTable, _ node: inout ReplicaState
  ) -> [Resolution] {
    if peer == node.core.leader { scheduleNoOpWrite(at: node.now) }
    return attempts.removeAll(where: { $0.leader == peer && !$0.isTracked }).compactMap { attempt in
      guard let call = calls[attempt.requestID] else { return nil }
      // A failed health report is replaced by a newer one.
      guard call.isRepeatable, call.origin != .selfIssued else {
        return .fail(attempt.requestID, .linkLost(during: call))
      }
      if call.hasEffect { calls.markResent(attempt.requestID) }
      return retry(attempt, &node)
    }
  }

  // MARK: The log

  /// Resolves the forwarded writes that an applied entry shows to be applied or lost.
  mutating func settle(_ entry: Entry, _ result: CommandResult?, _ node: inout ReplicaState)
    -> [Resolution]
  {
    var own: UInt64 = 0
    if case .command(let bytes) = entry.payload, let id = ForwardedWriteID(of: bytes),
      id.run == run, id.node == node.settings.id
    {
      own = id.sequence
    }
    let term = entry.term
    func isDecided(_ attempt: Attempt) -> Bool { attempt.term < term || attempt.sequence <= own }
    return attempts.removeTracked(while: isDecided).map { attempt in
      if attempt.sequence == own, let result {
        return .respond(attempt.requestID, ClientReply(header: node.header, body: .written(result)))
      }
      guard attempt.tracking == .complete else { return .fail(attempt.requestID, .logReplaced) }
      return .retry(attempt.requestID, immediately: true)
    }
  }

  /// Fails the writes that an installed snapshot may contain. A write of the snapshot's own term
  /// stays pending, because its response or its entry may still arrive.
  mutating func snapshotInstalled(at position: LogPosition) -> [Resolution] {
    attempts.interrupt(by: position)
    return attempts.removeAll(where: { $0.tracking == .interrupted && $0.term < position.term })
      .map { .fail($0.requestID, .logReplaced) }
  }

  // MARK: Leader changes and deadlines

  mutating func roleChanged(_ node: inout ReplicaState) {
    leaderTracker.observe(
      node.core.leader, at: node.now, gracePeriod: node.settings.consensus.maxElectionTimeout)
    if node.core.leader != nil { scheduleNoOpWrite(at: node.now) }
  }

  /// Forwards a no-op write if `noOpWriteCheck` is due, and stops waiting for former leaders.
  mutating func handleDeadlines(_ calls: inout InFlightCallTable, _ node: inout ReplicaState)
    -> [Resolution]
  {
    if node.now >= noOpWriteCheck.time { forwardNoOpWriteIfNeeded(&node) }
    guard let leader = leaderTracker.successor(at: node.now) else { return [] }
    // A lease could expire while its renewal waits for this node's log to catch up.
    let abandoned = attempts.removeAll(where: {
      $0.leader != leader && (!$0.isTracked || calls[$0.requestID]?.isRenewal == true)
    })
    return abandoned.compactMap { attempt in
      guard let call = calls[attempt.requestID] else { return nil }
      guard call.isRepeatable else {
        return .fail(attempt.requestID, .leaderChanged(during: call, node.leaderHint))
      }
      if call.hasEffect { calls.markResent(attempt.requestID) }
      return .retry(attempt.requestID, immediately: true)
    }
  }

  /// Forgets the attempt of a call that timed out or was canceled.
  mutating func cancel(_ sequence: UInt64) { attempts.remove(sequence) }
}

extension ClientError {
  /// Whether a peer rejected a forwarded call only because its leadership has ended or is ending.
  fileprivate var needsAnotherLeader: Bool {
    outcome == .notApplied && (code == .notLeader || (code == .stopping && self != .notMember))
  }
}
