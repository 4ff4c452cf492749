public import ClientProtocol
public import RaftTypes

/// The cluster's membership as seen by the leader, or by the responding node if there is no leader.
public struct MembershipResponse: Hashable, Sendable {
  /// A cluster member with its addresses and replication state.
  public struct Member: Hashable, Sendable {
    public let id: NodeID
    public let memberStatus: MemberStatus
    /// The `host:port` at which other members reach this member.
    public let peerAddress: String
    public let clientAddress: String
    /// The unique ID of the member's data directory, as registered in the cluster configuration.
    public let disk: DiskIncarnation
    /// The number of the leader's log entries that the member has not persisted yet; nil without a
    /// leader.
    public let lag: UInt64?
    /// The voter that this member will replace after catching up with the leader's log.
    public let replaces: NodeID?
  }

  /// The members, in ascending order of ID.
  public let members: [Member]
  /// Whether a membership change is in its joint consensus phase.
  public let isJoint: Bool
  /// Whether this configuration has been committed.
  public let isCommitted: Bool
  public let leader: NodeID?

  /// The member with this id.
  public subscript(id: NodeID) -> Member? { members.first { $0.id == id } }
}

/// A node's identity and local state, reported without contacting other nodes.
public struct NodeInfoResponse: Hashable, Sendable {
  public let id: NodeID
  /// The unique ID of the node's data directory. The cluster records this ID when the node joins.
  public let disk: DiskIncarnation
  /// The node's cluster, or nil if its data directory is empty and it is waiting to join one.
  public let cluster: ClusterID?
  /// The `host:port` on which the node listens for peers.
  public let peerAddress: String
  /// The process ID in the node's own PID namespace, which differs from the host's in a container.
  public let pid: UInt32
  /// The oldest readable revision. Nil if the node has no data yet.
  public var oldestRevision: Revision?
  /// The position of the node's last log entry, or nil if it is not reported.
  package var lastEntry: LogPosition?
  package var hasLeader = false
  /// The encoded bootstrap state of a node that is still forming a new cluster. Reported only to
  /// callers that present the root user's client certificate.
  package var founding: ArraySlice<UInt8>?
}

/// The role that a new member should end up with.
public enum MemberTargetRole: Hashable, Sendable {
  /// The member is promoted to voter once it has caught up.
  case voter
  /// The member remains a learner.
  case learner
  /// The member becomes a voter in the same configuration change that removes the given node.
  case replacement(of: NodeID)
}
