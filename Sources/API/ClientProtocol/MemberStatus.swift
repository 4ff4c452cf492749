internal import Determinism
public import RaftTypes

/// A node's membership status, as opposed to its current Raft role. The raw value is the name used
/// in JSON.
public enum MemberStatus: String, CaseIterable, Hashable, Sendable {
  /// Votes in elections and counts toward the quorum.
  case voter
  /// Replicates the log but does not vote.
  case learner
  /// A learner that becomes a voter once it has caught up.
  case joining
  /// A voter that stops voting when the joint configuration ends.
  case leaving
  /// Not a member of the cluster.
  case nonMember = "stranger"

  public init(of node: NodeID, in membership: Membership) {
    guard let member = membership.members[node] else {
      self = .nonMember
      return
    }
    let staysVoter = membership.voters.contains(node)
    switch member.prospect {
    case .leaving: self = .leaving
    case .none:
      self = staysVoter ? .voter : membership.isVoter(node) ? .leaving : .learner
    case .trial, .promotion:
      self = staysVoter ? .voter : membership.isVoter(node) ? .leaving : .joining
    }
  }
}
