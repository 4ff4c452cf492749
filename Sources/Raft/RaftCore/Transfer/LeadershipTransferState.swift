internal import Determinism
internal import RaftTypes

/// The state of a leadership transfer (§3.10). Once TimeoutNow is sent, the leader never proposes
/// or holds a lease again in this term (pitfalls 20, 66).
enum LeadershipTransferState: Hashable, Sendable {
  case none
  /// Proposals are queued in `parked` until the target has the whole log. The transfer is abandoned
  /// at `deadline`.
  case catchingUp(to: NodeID, deadline: Instant, parked: [Proposal])
  /// The leader has given up its lease and the virtual IP for the rest of the term. The entry that
  /// records this must commit before the target may take over. If `deadline` passes first, this
  /// node starts an election or steps down, as in `handedOver`.
  case releasingAddress(to: NodeID, deadline: Instant, parked: [Proposal])
  /// TimeoutNow was sent. If the target has not taken over by `deadline`, this node starts an
  /// election, which invalidates a delayed TimeoutNow.
  case handedOver(to: NodeID, deadline: Instant, parked: [Proposal])
}
