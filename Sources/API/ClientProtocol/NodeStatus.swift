public import RaftTypes

/// A node's self-reported status. If `reachable` is false, the values are the last known ones, or 0
/// if the node has never reported.
public struct NodeStatus: Hashable, Sendable {
  /// The node's Raft role. The raw value is the name used in JSON.
  public enum Role: String, CaseIterable, Hashable, Sendable {
    case follower, preCandidate = "pre_candidate", candidate, leader, learner, unknown
  }

  public var id: NodeID
  public var pid: UInt32
  public var clientAddress: String
  public var peerAddress: String
  public var role: Role
  /// The node's membership status, according to the node that assembled the cluster status.
  public var memberStatus: MemberStatus
  public var term: Term
  public var lastIndex: LogIndex
  public var commitIndex: LogIndex
  public var appliedIndex: LogIndex
  public var snapshotIndex: LogIndex
  /// A hash of the applied state. Nodes with the same applied index must have the same hash.
  public var stateHash: UInt64
  public var revision: Revision
  public var keys: UInt64
  /// Bytes of the log in use, without snapshots or preallocated space.
  public var diskBytes: UInt64
  public var reachable: Bool
  /// The problems that the node reports about itself.
  package var conditions: [NodeCondition] = []
  /// Warnings for the operator, one sentence each. Empty if the node is healthy.
  public var remarks: [String] { conditions.map(\.message) }
  /// Whether the node has a backup destination (the `backup.to` setting), or nil if the node did
  /// not report it.
  public var makesBackups: Bool?
  /// Process and host information, or nil if the node did not report any.
  package var details: NodeProcessInfo?
  /// The term of the log entry at `lastIndex`. Nil unless this status describes the responding
  /// node.
  package var lastTerm: Term?

  public init(
    id: NodeID, pid: UInt32, clientAddress: String, peerAddress: String, role: Role, term: Term,
    lastIndex: LogIndex, commitIndex: LogIndex, appliedIndex: LogIndex, snapshotIndex: LogIndex,
    stateHash: UInt64, revision: Revision, keys: UInt64, diskBytes: UInt64, reachable: Bool,
    memberStatus: MemberStatus = .voter
  ) {
    self.id = id
    self.pid = pid
    self.clientAddress = clientAddress
    self.peerAddress = peerAddress
    self.role = role
    self.memberStatus = memberStatus
    self.term = term
    self.lastIndex = lastIndex
    self.commitIndex = commitIndex
    self.appliedIndex = appliedIndex
    self.snapshotIndex = snapshotIndex
    self.stateHash = stateHash
    self.revision = revision
    self.keys = keys
    self.diskBytes = diskBytes
    self.reachable = reachable
  }
}
