internal import Determinism
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes

/// The result of checking that the target of a leadership transfer is fit to lead. An unfit target
/// would immediately transfer leadership again, interrupting writes twice.
enum LeaderTransferEligibility {
  case accepted
  case rejected
  /// The target's fitness is not yet known, so check again in the next event-loop iteration. The
  /// followers' last heartbeat replies may be out of date, for example just after an election or
  /// after a drained node returns to service. A transfer to this node itself is also pending while
  /// it hands leadership to another.
  case pending

  /// - Parameters:
  ///   - target: a voter; nil lets the leader choose.
  ///   - start: when the request was first checked.
  init(of target: NodeID?, since start: Instant, _ node: inout ReplicaState) {
    if target == node.settings.id, node.core.isFit, node.isHandingOver {
      self = .pending
      return
    }
    guard case .leader(let leadership) = node.core.role,
      node.core.isFit || node.core.hasFitSuccessor
    else {
      self = .accepted
      return
    }
    guard target != node.settings.id else {
      self = node.core.isFit ? .accepted : .rejected
      return
    }
    var (hasUnfit, hasSilent) = (false, false)
    for (peer, progress) in leadership.progress
    where peer == target ?? peer && node.core.membership?.isVoter(peer) == true {
      guard let contact = progress.contact,
        node.now < contact + node.settings.consensus.minElectionTimeout
      else {
        hasSilent = hasSilent || progress.contact == nil
        continue
      }
      guard !progress.isFit || node.store.services.drained.contains(peer) else {
        self = .accepted
        return
      }
      hasUnfit = true
    }
    // Wait up to three heartbeats for fresh replies. After that, accept an unresponsive target,
    // because the Raft core times out such a transfer itself.
    let isFresh = node.now >= start + node.settings.consensus.heartbeat * 3
    self = (hasUnfit || hasSilent) && !isFresh ? .pending : hasUnfit ? .rejected : .accepted
  }
}
