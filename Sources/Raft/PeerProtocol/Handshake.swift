package import Determinism
package import RaftTypes

/// The first frame each way on every connection: who dials, who answers, and why not.
///
/// Pure: the sockets ask `judge` and obey. The check guards against mistakes (two clusters on one
/// network, a copied data directory, a wiped disk), not against an attacker; that is the
/// transport's matter.
package enum Handshake {
  /// Who one end is.
  package struct Identity: Hashable, Sendable {
    /// Nil: an empty disk that belongs to no cluster yet and waits to be contacted.
    package let cluster: ClusterID?
    package let node: NodeID
    package let incarnation: DiskIncarnation
    /// Drawn by each process at its start: two that run on copies of one disk differ in nothing
    /// else. Nil: release 67a7e5d, which says none.
    package let process: UInt64?

    package init(
      cluster: ClusterID?, node: NodeID, incarnation: DiskIncarnation, process: UInt64? = nil
    ) {
      self.cluster = cluster
      self.node = node
      self.incarnation = incarnation
      self.process = process
    }

    package func run(by process: UInt64?) -> Identity {
      Identity(cluster: cluster, node: node, incarnation: incarnation, process: process)
    }
  }

  /// What the dialer says first.
  package struct Hello: Hashable, Sendable {
    /// Levels on which the dialer can work with others.
    package let levels: ClosedRange<Level>
    package let identity: Identity
    /// The node that the dialer means to reach.
    package let expects: NodeID
    package let channel: ChannelKind
    /// The index of the membership that the dialer acts under.
    package let configuration: LogIndex
    /// `host:port` where that membership says the dialer listens for peers; empty when it says
    /// nothing. Answers to its messages go there, also from a node whose own membership is older.
    package let address: String

    package init(
      levels: ClosedRange<Level> = .first ... .newest, identity: Identity, expects: NodeID,
      channel: ChannelKind, configuration: LogIndex, address: String
    ) {
      self.levels = levels
      self.identity = identity
      self.expects = expects
      self.channel = channel
      self.configuration = configuration
      self.address = address
    }
  }

  /// What the acceptor says back.
  package enum Answer: Hashable, Sendable {
    /// The highest level that both understand, and who answers.
    case welcome(Level, Identity)
    /// The connection ends here.
    case refused(Refusal)
  }

  /// What one end knows when it judges the other.
  package struct LocalView: Sendable {
    package let identity: Identity
    /// The disks that the cluster trusts; empty on an empty disk.
    package let members: SortedMap<NodeID, DiskIncarnation>
    /// The index of the membership that `members` is from.
    package let configuration: LogIndex
    /// The cluster's level: who does not understand it can be no help here.
    package let level: Level

    package init(
      identity: Identity, members: SortedMap<NodeID, DiskIncarnation>, configuration: LogIndex,
      level: Level = .first
    ) {
      self.identity = identity
      self.members = members
      self.configuration = configuration
      self.level = level
    }

    /// Levels on which this end can work with others.
    var levels: ClosedRange<Level> { level...max(level, .newest) }
  }

  /// Why a connection is refused. Each is for the operator: nothing but a change of configuration
  /// helps.
  package enum Refusal: Error, Hashable, Sendable {
    /// The refusing end belongs to this cluster.
    case otherCluster(ClusterID)
    /// The refusing end belongs to this epoch of the same cluster.
    case otherEpoch(ClusterID)
    /// The refusing end is this node, not the one that was meant.
    case wrongNode(NodeID)
    /// Another process runs under the refused one's node id: the refusing end itself, or who
    /// answers at the address that the membership names.
    case duplicateNode(NodeID)
    /// The refusing end can work only on these levels.
    case unknownLevel(ClosedRange<Level>)
    /// The refusing end knows a membership at least as new, without the refused node.
    case unknownMember(NodeID)
    /// The refusing end trusts this disk under that node id.
    case replacedDisk(DiskIncarnation)
  }
}
