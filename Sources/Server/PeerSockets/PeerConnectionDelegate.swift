package import PeerProtocol
package import RaftTypes

/// Receives a `PeerConnectionManager`'s events on the manager's event loop. Connects and
/// disconnects are reported only for the connections that carry regular messages, not for others
/// such as snapshot connections.
package protocol PeerConnectionDelegate: AnyObject {
  /// Frames are delivered in the order in which `peer` sent them.
  func peerHub(_ hub: PeerConnectionManager, received frame: PeerFrame, from peer: NodeID)
  /// All frames of one read have been delivered and can be processed as a batch.
  func peerHubFinishedReading(_ hub: PeerConnectionManager)
  /// The outgoing connection to `peer` is open.
  func peerHub(_ hub: PeerConnectionManager, connectedTo peer: NodeID)
  /// The set of sockets that the vipguard helper uses to notify peers
  /// (`PeerConnectionManager.guardedSockets`) has changed.
  func peerHubChangedGuardedSockets(_ hub: PeerConnectionManager)
  /// A connection to or from `peer` closed. The hub reconnects automatically.
  func peerHub(_ hub: PeerConnectionManager, disconnectedFrom peer: NodeID, _ loss: PeerDisconnect)
  /// Called once for each new reason that `peer` cannot be reached.
  func peerHub(_ hub: PeerConnectionManager, cannotReach peer: NodeID, _ failure: PeerLinkError)
  /// `peer` reported its disk incarnation in a handshake; it may differ from the one in the
  /// membership. Called before the link opens or fails. `level` is the highest feature level that
  /// both nodes support.
  func peerHub(
    _ hub: PeerConnectionManager, identified peer: NodeID, on disk: DiskIncarnation,
    supporting level: FeatureLevel)
  /// Two processes are using the ID and disk incarnation of `node`. Either the process at `address`
  /// was rejected as a duplicate, or this process was rejected as a duplicate of it. Called about
  /// once a second while both are running.
  func peerHub(_ hub: PeerConnectionManager, foundDuplicateOf node: NodeID, at address: String)
  /// A handshake failed because the other node is in another recovery epoch (the cluster's
  /// generation after a disaster recovery). Called for every failed attempt, before the
  /// `cannotReach` callback.
  func peerHub(_ hub: PeerConnectionManager, foundOtherEpoch observation: RecoveryEpochMismatch)
  /// This uninitialized node received a frame from a member of `cluster`, which means that the
  /// cluster has admitted it. The frame is dropped, and the sender will retransmit it.
  func peerHub(_ hub: PeerConnectionManager, admittedTo cluster: ClusterID)
}

/// Why there is no connection to a peer.
package enum PeerLinkError: Error, Hashable, Sendable, CustomStringConvertible {
  /// The peer rejected this node's handshake. Reconnects are infrequent, because only an operator
  /// can fix the cause.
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
