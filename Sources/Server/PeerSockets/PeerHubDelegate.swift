package import PeerProtocol
package import RaftTypes

/// Receives a `PeerHub`'s events on its event loop. Connection events cover only the message
/// channel.
package protocol PeerHubDelegate: AnyObject {
  /// Frames are delivered in the order in which `peer` sent them.
  func peerHub(_ hub: PeerHub, received frame: PeerFrame, from peer: NodeID)
  /// All frames of one read have been delivered and can be processed as a batch.
  func peerHubFinishedReading(_ hub: PeerHub)
  /// The outgoing connection to `peer` is open.
  func peerHub(_ hub: PeerHub, connectedTo peer: NodeID)
  /// `PeerHub.guardedSockets` has changed.
  func peerHubChangedGuardedSockets(_ hub: PeerHub)
  /// A connection to or from `peer` closed. The hub reconnects automatically.
  func peerHub(_ hub: PeerHub, disconnectedFrom peer: NodeID, _ loss: PeerDisconnect)
  /// Called once for each new reason that `peer` cannot be reached.
  func peerHub(_ hub: PeerHub, cannotReach peer: NodeID, _ failure: PeerLinkError)
  /// `peer` reported its disk incarnation in a handshake; it may differ from the one in the
  /// membership. Called before the link opens or fails. `level` is the highest feature level that
  /// both nodes support.
  func peerHub(
    _ hub: PeerHub, identified peer: NodeID, on disk: DiskIncarnation,
    supporting level: FeatureLevel)
  /// Two processes claim to be `node` with the same disk. The one at `address` was rejected, or
  /// caused this one's rejection. Called about once a second while both run.
  func peerHub(_ hub: PeerHub, foundDuplicateOf node: NodeID, at address: String)
  /// A handshake failed because the other node is in another recovery epoch. Reported for each
  /// attempt, and before `cannotReach`.
  func peerHub(_ hub: PeerHub, foundOtherEpoch observation: EpochMismatchReport)
  /// This uninitialized node received a frame from a member of `cluster`, which means that the
  /// cluster has admitted it. The frame is dropped, and the sender will retransmit it.
  func peerHub(_ hub: PeerHub, admittedTo cluster: ClusterID)
}

/// Why there is no connection to a peer.
package enum PeerLinkError: Error, Hashable, Sendable, CustomStringConvertible {
  /// The peer rejected this node. Retried slowly, since it needs an operator.
  case refused(Handshake.Rejection)
  /// The responding node does not match this node's membership.
  case unexpectedPeer(Handshake.Rejection)
  /// The connection or the handshake failed.
  case unreachable(String)

  package var description: String {
    switch self {
    case .refused(let rejection): "the peer rejects this node: \(rejection)"
    case .unexpectedPeer(.replacedDisk(let disk)):
      "the peer's disk ID is no longer \(disk); replication resumes once the leader has "
        + "admitted the new disk"
    case .unexpectedPeer(let rejection): "unexpected peer: \(rejection)"
    case .unreachable(let reason): "cannot reach \(reason)"
    }
  }
}
