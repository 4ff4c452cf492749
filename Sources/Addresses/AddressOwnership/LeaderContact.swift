package import Determinism
package import RaftTypes

/// The last message that this node received from a leader. After that leader has failed, it is the
/// last evidence that the leader served its addresses.
package struct LeaderContact: Hashable, Sendable {
  package let node: NodeID
  package let term: Term
  package let at: Instant

  package init(node: NodeID, term: Term, at time: Instant) {
    self.node = node
    self.term = term
    at = time
  }
}
