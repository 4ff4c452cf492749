public import RaftTypes

/// One node's view of the cluster, as shown by `kvctl status`.
public struct ClusterStatus: Hashable, Sendable {
  public var cluster: ClusterID
  public var term: Term
  public var leader: NodeID?
  public var revision: Revision
  public var vip: VirtualAddressStatus?
  /// All nodes in ascending ID order, including the responding node.
  public var nodes: [NodeStatus]
  /// How many more voters may fail before writes stop.
  public var canLose: Int
  /// The cluster's feature level, which every member supports.
  public var level: FeatureLevel
  /// The highest feature level that the responding node's binary supports.
  public var newestLevel: FeatureLevel
  /// The members whose binaries do not support `newestLevel`, according to the responding node.
  public var behindNewest: [NodeID]

  public init(
    cluster: ClusterID, term: Term, leader: NodeID?, revision: Revision,
    vip: VirtualAddressStatus?, nodes: [NodeStatus], canLose: Int, level: FeatureLevel = .first,
    newestLevel: FeatureLevel = .newest, behindNewest: [NodeID] = []
  ) {
    self.cluster = cluster
    self.term = term
    self.leader = leader
    self.revision = revision
    self.vip = vip
    self.nodes = nodes
    self.canLose = canLose
    self.level = level
    self.newestLevel = newestLevel
    self.behindNewest = behindNewest
  }
}

/// The cluster's virtual IP and its current holder.
public struct VirtualAddressStatus: Hashable, Sendable {
  /// The virtual IP and its client port, as `address:port`.
  public var address: String
  public var holder: NodeID?

  public init(address: String, holder: NodeID?) {
    self.address = address
    self.holder = holder
  }
}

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
  public var standing: MemberStatus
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
  /// Warnings for the operator, one sentence each. Empty if the node is healthy.
  public var remarks: [String] = []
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
    standing: MemberStatus = .voter
  ) {
    self.id = id
    self.pid = pid
    self.clientAddress = clientAddress
    self.peerAddress = peerAddress
    self.role = role
    self.standing = standing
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

extension NodeStatus {
  package static let diskFullWarning = "has a full disk, and rejects writes while it leads"
  package static let memoryFullWarning = "is at its memory.limit, and rejects puts while it leads"
  package static let diskHungWarning = "has a disk that does not respond; check the storage device"
  package static let snapshotFailedWarning =
    "could not write its latest snapshot; check its log and its free disk space"

  /// The text prefix of the warning of a node that holds the virtual IP despite a host problem.
  package static let vipBlockedWarning = "holds the VIP, but cannot serve clients on it"

  /// The text prefix of the status warning that a node shows when its peers reject its connections.
  package static let rejectedWarning = "is rejected by"

  /// Whether the node is reachable and its disk can store log entries.
  package var canStore: Bool {
    reachable && !remarks.contains(Self.diskFullWarning) && !remarks.contains(Self.diskHungWarning)
  }

  package var isOutOfSpace: Bool {
    remarks.contains(Self.diskFullWarning) || remarks.contains(Self.memoryFullWarning)
  }
}
