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
  /// The service addresses according to the leader or, without one, to the responding node. Nil if
  /// unknown.
  package var addresses: [AddressSummary]?
  /// During a joint membership change, the old and the new voters. Otherwise empty.
  package var jointVoters: [[NodeID]] = []
  /// The nodes that respond to a client, but not to the responding node. Only a client sets this.
  package var cutOff: [NodeID] = []

  public init(
    cluster: ClusterID, term: Term, leader: NodeID?, revision: Revision,
    vip: VirtualAddressStatus?, nodes: [NodeStatus], canLose: Int, level: FeatureLevel = .newest,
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
