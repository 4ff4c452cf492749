package import RaftTypes

/// Reports a handshake with a node that belongs to the same cluster but to a different recovery
/// epoch (the cluster's generation after a disaster recovery).
package struct RecoveryEpochMismatch: Hashable, Sendable {
  /// How far the other node's identity was verified.
  package enum PeerAuthenticationLevel: Hashable, Sendable {
    /// The response came from the member's current address and, if this node uses TLS, with the
    /// member's certificate.
    case member
    /// The response came from a former address of the member, or without its certificate.
    case unverifiedMember
    /// The other node connected to this one.
    case incoming
  }

  package let cluster: ClusterID
  /// The member that was dialed, or the ID that an incoming connection claims.
  package let node: NodeID
  package let address: String
  package let source: PeerAuthenticationLevel

  package init(_ cluster: ClusterID, node: NodeID, address: String, source: PeerAuthenticationLevel)
  {
    (self.cluster, self.node, self.address, self.source) = (cluster, node, address, source)
  }
}
