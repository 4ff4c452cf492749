package import Determinism
package import RaftTypes

/// The first frame in each direction on a peer connection, which identifies both ends.
///
/// This type does no I/O; the transport calls `validate`. The checks catch operator mistakes (two
/// clusters on one network, a copied data directory, a wiped disk). Authentication is the
/// transport's job.
package enum Handshake {
  /// The identity of one end of a connection.
  package struct Identity: Hashable, Sendable {
    /// Nil for a node with an empty disk that is waiting to join a cluster.
    package let cluster: ClusterID?
    package let node: NodeID
    package let incarnation: DiskIncarnation
    /// A random ID per process, which distinguishes nodes running on copies of one disk. The
    /// transport adds it.
    package let process: UInt64?

    package init(
      cluster: ClusterID?, node: NodeID, incarnation: DiskIncarnation, process: UInt64? = nil
    ) {
      self.cluster = cluster
      self.node = node
      self.incarnation = incarnation
      self.process = process
    }

    package func with(processID process: UInt64?) -> Identity {
      Identity(cluster: cluster, node: node, incarnation: incarnation, process: process)
    }
  }

  /// The dialer's opening message.
  package struct Hello: Hashable, Sendable {
    /// The feature levels that the dialer supports.
    package let levels: ClosedRange<FeatureLevel>
    package let identity: Identity
    /// The node that the dialer means to reach.
    package let expects: NodeID
    package let channel: PeerChannelKind
    /// The log index of the dialer's current cluster configuration.
    package let configuration: LogIndex
    /// The dialer's own peer `host:port`, or empty if the dialer is not listed in its own
    /// membership. A receiver whose membership is outdated uses this address to send replies.
    package let address: String

    package init(
      levels: ClosedRange<FeatureLevel> = .oldestLive ... .newest, identity: Identity,
      expects: NodeID,
      channel: PeerChannelKind, configuration: LogIndex, address: String
    ) {
      self.levels = levels
      self.identity = identity
      self.expects = expects
      self.channel = channel
      self.configuration = configuration
      self.address = address
    }
  }

  /// The acceptor's reply to `Hello`.
  package enum Response: Hashable, Sendable {
    /// Accepts the connection, with the highest common feature level and the acceptor's identity.
    case welcome(FeatureLevel, Identity)
    case refused(Rejection)
  }

  /// The local state against which a peer's handshake is validated.
  package struct ValidationContext: Sendable {
    package let identity: Identity
    /// Each member's registered disk incarnation (the ID of its data directory). Empty before this
    /// node joins a cluster.
    package let members: SortedMap<NodeID, DiskIncarnation>
    /// The log index of the configuration that `members` was taken from.
    package let configuration: LogIndex
    /// The cluster's feature level. Peers that do not support it are rejected.
    package let level: FeatureLevel

    package init(
      identity: Identity, members: SortedMap<NodeID, DiskIncarnation>, configuration: LogIndex,
      level: FeatureLevel = .oldestLive
    ) {
      self.identity = identity
      self.members = members
      self.configuration = configuration
      self.level = level
    }

    /// The feature levels that this node accepts. A peer must support one of them.
    var levels: ClosedRange<FeatureLevel> { max(level, .oldestLive)...max(level, .newest) }
  }

  /// The reason a handshake was rejected. Each requires a configuration change to resolve.
  package enum Rejection: Error, Hashable, Sendable {
    /// The cluster IDs differ. Carries the rejecting node's cluster ID.
    case otherCluster(ClusterID)
    /// The nodes are in different recovery epochs (cluster generations, each started by a disaster
    /// recovery). Carries the rejecting node's cluster ID.
    case otherEpoch(ClusterID)
    /// The dialer reached this node instead of the intended one.
    case wrongNode(NodeID)
    /// Another process uses the dialer's node ID: either the acceptor or the peer at that ID's
    /// configured address.
    case duplicateNode(NodeID)
    /// There is no common feature level. Carries the rejecting node's range.
    case unknownLevel(ClosedRange<FeatureLevel>)
    /// The dialer is not a member according to the acceptor's configuration, which is at least as
    /// recent as the dialer's.
    case unknownMember(NodeID)
    /// The peer's disk incarnation (the ID of its data directory) differs from the one registered
    /// in the membership. Carries the registered incarnation.
    case replacedDisk(DiskIncarnation)
  }
}
