internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes

/// A client's call while it is under way.
struct Call: Sendable {
  /// Who waits for the answer.
  enum Origin: Hashable, Sendable {
    /// A client of this node.
    case local(tag: UInt64)
    /// A client of that node, which forwarded it under this id.
    case peer(NodeID, id: UInt64)
    /// This node itself, which has a question about service addresses.
    case own
  }
  /// How far it got, which decides what its client can be told about the outcome.
  enum Stage: Hashable, Sendable {
    /// Waits for a leader; had no effect.
    case queued(since: Instant)
    /// Given to consensus; had no effect yet.
    case offered
    /// In the log; may or may not be committed.
    case appended(LogPosition)
    /// Sent to that node; may or may not have been applied.
    case forwarded(NodeID)
    /// Waits for proof of leadership.
    case reading
    /// May be answered once this is applied.
    case ready(LogIndex)
    /// Being answered on another thread, from an immutable view.
    case scanning
    case transferring
    /// Waits for this node's snapshot of at least this index.
    case snapshotting(LogIndex)
    case gathering
  }

  let call: ClientCall
  let origin: Origin
  let deadline: Instant
  var stage: Stage
  /// An earlier attempt may have been applied, whatever becomes of this one.
  var isResent = false
  /// A transaction that cannot write. It is served like a read.
  var readOnly: ReadOnlyTransaction?

  /// Whether it may have had an effect although no answer came.
  var hasEffect: Bool {
    switch call.request {
    case .write: readOnly == nil
    case .changeMembership, .raiseLevel, .transferLeadership, .takeSnapshot: true
    case .read, .clusterStatus, .membership, .watch, .awaitChange, .examine, .services: false
    }
  }

  /// Whether doing it twice may differ from doing it once.
  var isWrite: Bool {
    switch call.request {
    case .write: readOnly == nil
    case .changeMembership: true
    case .read, .raiseLevel, .transferLeadership, .takeSnapshot, .clusterStatus, .membership,
      .watch, .awaitChange, .examine, .services:
      false
    }
  }

  /// Whether it may have had an effect, given how far it has come.
  var mayHaveHadEffect: Bool {
    switch stage {
    case .appended, .forwarded, .transferring, .snapshotting: hasEffect
    case .queued, .offered, .reading, .ready, .scanning, .gathering: false
    }
  }

  /// Whether it only renews leases, and so may be repeated.
  var isRenewal: Bool {
    guard case .write(let bytes) = call.request, let command = try? Command(decoding: bytes),
      case .lease(.renew) = command.operation
    else { return false }
    // A rejection of the second attempt must not hide that the first was applied.
    return command.stamp == nil && command.lock == nil
  }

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

  /// `body`, without a promise that an earlier attempt may have broken.
  func qualified(_ body: ClientReply.Body) -> ClientReply.Body {
    guard isResent, case .failed(let error) = body else { return body }
    return .failed(
      ClientError(
        error.code, error.message, outcome: .unknown, retryable: error.retryable,
        leader: error.leader, cause: error.cause))
  }

  /// Rejects an operator's move of a voter that every quorum needs: after a typo, no leader could
  /// undo it. If the other voters can form a quorum, the core checks that they are live. A sole
  /// voter needs no peer, and the cluster itself records only addresses that have elected a leader.
  func moveRejection(_ node: inout ReplicaState) -> ClientError? {
    // The API moves one member per request.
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

  /// Authorizes what this node carries out by itself. A read is authorized when it is served, a
  /// write when it is applied, and a forwarded call by the leader.
  func denial(_ node: inout ReplicaState) -> StoreRefusal? {
    let isCarriedOutHere =
      switch call.request {
      case .read, .examine, .write, .watch, .awaitChange, .services: false
      case .clusterStatus: true
      case .membership: node.core.isLeader || node.core.leader == nil
      case .takeSnapshot, .transferLeadership, .changeMembership, .raiseLevel: node.core.isLeader
      }
    return isCarriedOutHere ? node.store.refusal(of: call.request, by: call.caller) : nil
  }

  /// Whether a follower would deny a stale read that a permission it has yet to apply may allow.
  /// It then reads linearizably.
  func mayLackPermission(_ node: inout ReplicaState) -> Bool {
    node.store.asksWhoCalls && !node.core.isLeader && node.core.leader != nil
      && readDenial(&node) != nil
  }

  func readDenial(_ node: inout ReplicaState) -> StoreRefusal? {
    guard let transaction = readOnly?.transaction else {
      return node.store.refusal(of: call.request, by: call.caller)
    }
    return node.store.refusal(of: transaction, by: call.caller)
  }

  /// A new leader knows the level and the permissions only once it has applied an entry of its own
  /// term. Before that it would leave out a write's caller, or go by revoked permissions.
  func isTooEarly(_ node: inout ReplicaState) -> Bool {
    let needsState =
      switch call.request {
      case .write: node.store.level <= Level(2)
      case .takeSnapshot, .transferLeadership, .changeMembership, .raiseLevel: true
      case .read, .examine, .watch, .awaitChange, .services, .clusterStatus, .membership: false
      }
    return needsState && node.core.isLeader && !node.hasAppliedInTerm
  }
}

/// On the heap, because every call is copied several times and few have one.
final class ReadOnlyTransaction: Sendable {
  let transaction: Transaction

  init(_ transaction: Transaction) { self.transaction = transaction }
}
