package import Determinism
package import RaftTypes

/// The peer network interface, implemented by sockets or by the simulator.
package protocol PeerLinks {
  /// Sets the members to stay connected to, from the membership at index `configuration`. The local
  /// node is skipped.
  mutating func setPeers(
    _ members: SortedMap<NodeID, Member>, configuration: LogIndex, level: FeatureLevel)

  /// Buffers `frame` for `peer` until the next `flush`.
  /// - Returns: False if there is no connection or the outbox is full. The caller can ignore this
  ///   for Raft messages, which Raft retransmits. For a request, false guarantees that the peer did
  ///   not execute it.
  @discardableResult
  mutating func send(_ frame: PeerFrame, to peer: NodeID) -> Bool

  /// Sends the buffered frames. Called once at the end of each event-loop iteration.
  mutating func flush()
}

/// Describes a closed peer connection.
package struct PeerDisconnect: Hashable, Sendable {
  /// Which side dialed the connection that closed.
  package enum Direction: Hashable, Sendable {
    /// The connection that this node dialed. Frames sent on it may or may not have arrived.
    case outgoing
    /// The connection that the peer dialed. No more frames will arrive on it.
    case incoming
  }

  package let direction: Direction
  /// Whether the peer's kernel closed the connection, as it does when a process dies. False after a
  /// timeout or a local close.
  package let reset: Bool
  /// The request and reply frames that were never sent, in order. They had no effect on the peer.
  /// The outcome of every other pending request to this peer is unknown (pitfall 60).
  package let unsent: [PeerFrame]

  package init(direction: Direction, reset: Bool, unsent: [PeerFrame]) {
    self.direction = direction
    self.reset = reset
    self.unsent = unsent
  }
}
