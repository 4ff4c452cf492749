package import AddressOwnership
internal import ClientProtocol
internal import Determinism
package import RaftCore
package import RaftTypes
package import WriteAheadLog

/// A replica's startup configuration.
package struct ReplicaSettings: Sendable {
  package var id: NodeID
  package var incarnation: DiskIncarnation
  /// The ID of this node's cluster, or nil if the data directory is empty.
  package var cluster: ClusterID?
  package var consensus: Settings
  package var limits = Limits()
  /// The history retention applied while this node leads. Unlimited by default.
  package var history = HistoryRetentionLimit()
  /// Process id and addresses, for the status that nodes report to each other.
  package var pid: UInt32
  package var clientAddress: String
  package var peerAddress: String
  /// The `address:port` of the virtual IP, if one is configured.
  package var virtualAddress: String?
  /// The initial fencing parameters for the virtual IP. Nil if this node never holds it.
  package var addressLeasePolicy: AddressLeasePolicy?
  /// Whether this node may hold service addresses.
  package var servesAddresses = false
  /// Whether this node is a witness, which votes but does not stay leader. A witness must be
  /// electable, because it may have the only copy of a log entry. Once elected, it transfers
  /// leadership to another node.
  package var isWitness = false
  /// Whether a slow leader hands over, and slow nodes are avoided. They are reported either way.
  package var movesFromSlowNodes = true
  /// Whether applied entries are reported in `ReplicaEffects.applied`.
  package var makesBackups = false
  /// Set if this node learned, before its last restart, that a disaster recovery had replaced its
  /// cluster. Later changes arrive as `ReplicaInput.superseded`.
  package var supersession: SupersedingEpoch?

  package init(
    id: NodeID, incarnation: DiskIncarnation, cluster: ClusterID?, consensus: Settings,
    pid: UInt32, clientAddress: String, peerAddress: String, virtualAddress: String?
  ) {
    self.id = id
    self.incarnation = incarnation
    self.cluster = cluster
    self.consensus = consensus
    self.pid = pid
    self.clientAddress = clientAddress
    self.peerAddress = peerAddress
    self.virtualAddress = virtualAddress
    addressLeasePolicy = virtualAddress.map { _ in
      AddressLeasePolicy(.loopback, minElectionTimeout: consensus.minElectionTimeout)
    }
  }

  /// How long a call waits for a leader before it fails. Allows for three election attempts.
  var leaderTimeout: TimeSpan { consensus.maxElectionTimeout * 3 }
  /// How long a status request waits for other nodes: several round trips, but short enough for
  /// interactive use.
  var statusTimeout: TimeSpan { .milliseconds(250) }
  /// How long a stopping leader waits for its successor.
  var stopTimeout: TimeSpan { drainTimeout + consensus.maxElectionTimeout * 2 }
  /// How long the replica waits for client connections to drain. The server's own limit is shorter.
  var drainTimeout: TimeSpan { .milliseconds(2500) }
}
