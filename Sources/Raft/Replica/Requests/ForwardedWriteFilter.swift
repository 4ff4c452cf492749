internal import ClientProtocol
internal import Determinism
internal import RaftCore
internal import RaftTypes

/// Enforces, at the leader, the rule on which `RequestForwarder` relies: a write with a
/// `ForwardedWriteID` is appended at most once, only in its term, and never after a later write of
/// the same process run. An admitted write must be proposed or rejected at once, and never retried.
struct ForwardedWriteFilter: Sendable {
  /// The latest term that this process led.
  private var term: Term?
  /// The latest write admitted in `term` from each process run, oldest run first.
  private var latest: [ForwardedWriteID] = []

  mutating func observeRole(_ node: inout ReplicaState) {
    guard node.core.isLeader, term != node.core.term else { return }
    (term, latest) = (node.core.term, [])
  }

  /// Returns whether the write is new and in order. Any other write gets no response: it may be a
  /// copy of one that was appended, so "not applied" could be false.
  mutating func admit(_ id: ForwardedWriteID, _ node: inout ReplicaState) -> Bool {
    observeRole(&node)
    guard id.term == term else { return false }
    if let index = latest.lastIndex(where: { $0.run == id.run && $0.node == id.node }) {
      guard id.sequence > latest[index].sequence else { return false }
      latest[index] = id
      return true
    }
    let runs = latest.indices.filter { latest[$0].node == id.node }
    if runs.count >= Limits.trackedProcessRunsPerPeer { latest.remove(at: runs[0]) }
    latest.append(id)
    return true
  }
}
