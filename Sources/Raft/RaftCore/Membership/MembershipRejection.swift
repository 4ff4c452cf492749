public import RaftTypes

/// The reason a membership change was rejected. A rejected change has no effect.
public enum MembershipRejection: Error, Hashable, Sendable {
  /// The request must be sent to the leader.
  case notLeader
  /// Another membership change or a leadership transfer is in progress, or the leader has not yet
  /// committed an entry in its term. Retry shortly.
  case changeUnderWay
  /// A member with this ID already exists.
  case alreadyMember(NodeID)
  /// No member has this ID.
  case notMember(NodeID)
  case alreadyVoter(NodeID)
  case notVoter(NodeID)
  /// The last voter cannot be removed or demoted. Add another voter first.
  case lastVoter(NodeID)
  /// The given member already uses the requested peer or client address.
  case addressTaken(by: NodeID)
  /// A cluster has at most `Membership.maxMembers` members.
  case tooManyMembers
  /// The change would leave the cluster without a quorum, because these voters do not respond or
  /// lack committed entries.
  case wouldLoseQuorum(unavailable: [NodeID])
}
