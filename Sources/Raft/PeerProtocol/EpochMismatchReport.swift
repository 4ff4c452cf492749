package import RaftTypes

/// A handshake with a node of the same cluster but of another recovery epoch.
package struct EpochMismatchReport: Hashable, Sendable {
  /// How far the other node's identity was verified.
  package enum PeerVerification: Hashable, Sendable {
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
  package let source: PeerVerification

  package init(_ cluster: ClusterID, node: NodeID, address: String, source: PeerVerification) {
    (self.cluster, self.node, self.address, self.source) = (cluster, node, address, source)
  }
}
