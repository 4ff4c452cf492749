public import RaftTypes

/// The reason a membership change was rejected. A rejected change has no effect.
public enum MembershipRejection: Error, Hashable, Sendable {
  /// The request must be sent to the leader.
  case notLeader
  /// Another change is not finished, or this term's first entry is not committed yet, or leadership
  /// is being handed over: try again shortly.
  case changeUnderWay
  /// This id is a member: remove it first, or choose another.
  case alreadyMember(NodeID)
  /// No member has this ID.
  case notMember(NodeID)
  case alreadyVoter(NodeID)
  case notVoter(NodeID)
  /// The last voter cannot be removed or demoted. Add another voter first.
  case lastVoter(NodeID)
  /// That member listens on the same address.
  case addressTaken(by: NodeID)
  /// A cluster has at most `Membership.most` members.
  case tooManyMembers
  /// The change would leave the cluster without a quorum, because these voters do not respond or
  /// lack committed entries.
  case wouldLoseQuorum(unavailable: [NodeID])
}
