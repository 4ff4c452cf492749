internal import Determinism
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes

/// Sends followers a commit index at once. In an idle cluster they would learn of it only with the
/// next heartbeat, and a moving address is down until they do.
struct CommitNotifier: Sendable {
  private var index = LogIndex.zero
  private var pending: [NodeID] = []

  mutating func notifyOfAppliedEntries(_ node: inout ReplicaState) {
    guard node.core.isLeader else { return }
    (index, pending) = (node.store.appliedIndex, node.otherMembers)
  }

  /// Sends a heartbeat round whenever another pending follower has stored `index`. One round is not
  /// enough, because a heartbeat's commit index is capped at what its receiver has acknowledged.
  mutating func reconcile(_ node: inout ReplicaState) {
    guard !pending.isEmpty else { return }
    guard case .leader(let leadership) = node.core.role else { return pending.removeAll() }
    let count = pending.count
    pending.removeAll { [index] in leadership.progress[$0]?.match ?? index >= index }
    guard pending.count < count else { return }
    _ = node.core.beginProbe()
    node.queue.inputs.append(.timePassed)
  }
}
