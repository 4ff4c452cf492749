package import Determinism
package import RaftTypes

/// What the scheduler needs to know about the cluster besides the nodes' reports.
package struct AddressClusterView: Hashable, Sendable {
  /// The first leader that this process knew. Before it, there may have been no quorum.
  package struct FirstLeader: Hashable, Sendable {
    let knownAt: Instant
    /// The last log entry before that leader's term.
    let precedingIndex: LogIndex

    package init(knownAt: Instant, precedingIndex: LogIndex) {
      (self.knownAt, self.precedingIndex) = (knownAt, precedingIndex)
    }
  }

  package let leader: NodeID
  package var level = FeatureLevel.newest
  package var members: [NodeID]
  /// The members that acknowledge the leader's heartbeats, and the leader.
  package var responsive: [NodeID]
  /// The voters whose failure would cost the quorum.
  package var essential: [NodeID] = []
  /// How many more voters can fail without the cluster losing its quorum.
  package var spareVoters: UInt64 = 0
  package var drained: [NodeID] = []
  /// The members that are slow, or were recently.
  package var avoided: [NodeID] = []
  package var previousLeader: LeaderContact?
  /// When the cluster lost its previous leader. Nil if unknown.
  package var leaderlessSince: Instant?
  /// Whether the leader is about to transfer leadership, which would prolong a move.
  package var isLeaderYielding = false
  package var firstLeader: FirstLeader?

  package init(leader: NodeID, members: [NodeID]) {
    self.leader = leader
    self.members = members
    responsive = members
  }
}
