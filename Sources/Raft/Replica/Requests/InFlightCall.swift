internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes

/// A client request that has not been responded to yet.
struct InFlightCall: Sendable {
  /// The source of the call, which receives the response.
  enum Requester: Hashable, Sendable {
    /// A client of this node.
    case local(tag: UInt64)
    /// A client of a peer, which forwarded the call under this ID.
    case peer(NodeID, id: UInt64)
    /// This node itself, reporting the health of its service addresses to the leader.
    case selfIssued
  }
  /// The call's processing stage, which determines the outcome reported on failure.
  enum ProcessingStage: Hashable, Sendable {
    /// The call is waiting for a leader and has had no effect.
    case queued(since: Instant)
    /// Submitted to the Raft core, with no effect yet.
    case proposed
    /// The call's entry is in the log, but may never be committed.
    case appended(LogPosition)
    /// The call was forwarded to the given leader and may already have been applied.
    case forwarded(NodeID)
    /// The read is waiting for a quorum to confirm the leader's read index.
    case reading
    /// A read waiting for this index to be applied.
    case ready(LogIndex)
    /// The read is running on a background thread against an immutable view of the store.
    case scanning
    case transferring
    /// This node has stepped down for the given target, and the next leader is not yet known.
    case awaitingSuccessor(NodeID)
    /// The call is waiting for this node to write a snapshot at or after the given index.
    case snapshotting(LogIndex)
    case collectingStatus

    var isQueued: Bool { if case .queued = self { true } else { false } }
  }

  let call: ClientCall
  let origin: Requester
  let deadline: Instant
  var stage: ProcessingStage
  /// Whether the call was resent, so an earlier attempt may have been applied.
  var isResent = false
  /// The sequence number of the call's latest forwarding attempt.
  var attempt: UInt64 = 0
  /// A transaction that cannot write. It is served like a read.
  var readOnly: ReadOnlyTransaction?

  /// Whether this kind of request has side effects.
  var hasEffect: Bool {
    switch call.request {
    case .write: readOnly == nil
    case .changeMembership, .raiseLevel, .transferLeadership, .takeSnapshot: true
    case .read, .clusterStatus, .membership, .watch, .awaitChange, .examine, .services: false
    }
  }

  /// Whether the request is not idempotent.
  var isWrite: Bool {
    switch call.request {
    case .write: readOnly == nil
    case .changeMembership: true
    case .read, .raiseLevel, .transferLeadership, .takeSnapshot, .clusterStatus, .membership,
      .watch, .awaitChange, .examine, .services:
      false
    }
  }

  /// Whether the call may have taken effect, given its current stage.
  var mayHaveHadEffect: Bool {
    switch stage {
    case .appended, .forwarded, .transferring, .awaitingSuccessor, .snapshotting: hasEffect
    case .queued, .proposed, .reading, .ready, .scanning, .collectingStatus: false
    }
  }

  /// Whether the call only renews leases, and so is safe to repeat.
  var isRenewal: Bool {
    guard case .write(let bytes) = call.request, let command = try? Command(decoding: bytes),
      case .lease(.renew) = command.operation
    else { return false }
    // A renewal with a session sequence number or a lock condition is not safe to repeat: the retry
    // could be rejected even though the first attempt was applied.
    return command.stamp == nil && command.lock == nil
  }

  var isRepeatable: Bool { !hasEffect || isRenewal }

  var isStaleRead: Bool {
    switch call.request {
    case .read(_, let consistency), .examine(_, let consistency): consistency == .stale
    case .write: readOnly != nil && call.transactionConsistency == .stale
    case .raiseLevel, .transferLeadership, .takeSnapshot, .clusterStatus, .membership, .watch,
      .awaitChange, .services, .changeMembership:
      false
    }
  }

  var awaitedSnapshot: LogIndex? { if case .snapshotting(let index) = stage { index } else { nil } }

  /// Marks a failure's outcome as unknown if an earlier attempt may have been applied.
  func adjustedForResend(_ body: ClientReply.Body) -> ClientReply.Body {
    guard isResent, case .failed(let error) = body else { return body }
    return .failed(
      ClientError(
        error.code, error.message, outcome: .unknown, retryable: error.retryable,
        leader: error.leader, cause: error.cause))
  }

  /// Rejects an operator's change to a voter's peer address if the cluster cannot form a quorum
  /// without that voter. A mistyped address would leave no leader to undo the change.
  ///
  /// The check does not apply in these cases:
  /// - The other voters are enough for a quorum. The Raft core then checks that they are alive.
  /// - The cluster has only one voter, which needs no peers.
  /// - The cluster itself makes the change. The new address has then already worked in an election.
  func addressChangeRejection(_ node: inout ReplicaState) -> ClientError? {
    // Only single-member changes need checking, because the API changes one member's address per
    // request.
    guard case .changeMembership(.move(let moves)) = call.request, call.caller != .cluster,
      moves.count == 1, let move = moves.first,
      let membership = node.core.membership, !membership.isJoint, membership.isVoter(move.id),
      membership.members[move.id]?.peerAddress != move.peerAddress
    else { return nil }
    let unmoved = membership.voters.count - 1
    guard unmoved > 0, unmoved < Quorum.size(of: membership.voters.count) else { return nil }
    return .badRequest(
      "the cluster has no quorum without node \(move.id.number), so a wrong peer address could not "
        + "be undone; nothing was changed. Run `kvctl member demote \(move.id.number)` first and "
        + "promote it after the move, or stop the nodes and use `kvctl recover address`")
  }

  // MARK: Authorization

  /// Checks permissions for requests that this node handles directly, and returns the rejection if
  /// access is denied. Other requests are checked elsewhere: reads when they are served, writes
  /// when they are applied, and forwarded requests on the leader.
  func denial(_ node: inout ReplicaState) -> StoreRejection? {
    let isHandledLocally =
      switch call.request {
      case .read, .examine, .write, .watch, .awaitChange, .services: false
      case .clusterStatus: true
      case .membership: node.core.isLeader || node.core.leader == nil
      case .takeSnapshot, .transferLeadership, .changeMembership, .raiseLevel: node.core.isLeader
      }
    return isHandledLocally ? node.store.rejection(of: call.request, by: call.caller) : nil
  }

  /// Whether this follower's copy of the permissions would deny a stale read. The copy may be
  /// missing a recent grant, so the read is then handled as a linearizable read instead of being
  /// denied.
  func mayLackPermission(_ node: inout ReplicaState) -> Bool {
    node.store.requiresAuthentication && !node.core.isLeader && node.core.leader != nil
      && readDenial(&node) != nil
  }

  func readDenial(_ node: inout ReplicaState) -> StoreRejection? {
    guard let transaction = readOnly?.transaction else {
      return node.store.rejection(of: call.request, by: call.caller)
    }
    return node.store.rejection(of: transaction, by: call.caller)
  }

  /// Whether a new leader must delay this call until it has applied an entry of its own term.
  /// Before that, it could honor a revoked permission. A write is checked when it is applied.
  func mustWaitForTermStart(_ node: inout ReplicaState) -> Bool {
    switch call.request {
    case .takeSnapshot, .transferLeadership, .changeMembership, .raiseLevel:
      node.core.isLeader && !node.hasAppliedInTerm
    case .write, .read, .examine, .watch, .awaitChange, .services, .clusterStatus, .membership:
      false
    }
  }

  /// Whether the call must wait for feature level `oldestLive`, which its encoding or response
  /// needs.
  var needsLiveLevel: Bool {
    switch call.request {
    case .write: readOnly == nil
    case .services(let request): request == .overview
    case .read, .examine, .watch, .awaitChange, .clusterStatus, .membership, .takeSnapshot,
      .transferLeadership, .changeMembership, .raiseLevel:
      false
    }
  }
}

/// Stores a read-only transaction on the heap to keep `InFlightCall` small. An `InFlightCall` is
/// copied often and rarely contains a transaction.
final class ReadOnlyTransaction: Sendable {
  let transaction: Transaction

  init(_ transaction: Transaction) { self.transaction = transaction }
}
