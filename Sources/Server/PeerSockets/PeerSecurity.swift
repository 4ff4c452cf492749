package import NIOCore
package import RaftTypes

/// Encrypts the connections between members, and proves who is at the other end. On the hub's loop.
package protocol PeerSecurity: AnyObject {
  /// Whether members that do not encrypt are talked to, too: while a cluster changes over.
  var allowsPlain: Bool { get }
  /// A handler that stands between a connection that came in and its socket.
  func answering() throws -> any ChannelHandler
  /// The same for a connection that this node dials.
  func dialing() throws -> any ChannelHandler
  /// Whose certificate the other end has shown; nil: no member's.
  func peer(on channel: any Channel) -> ProvenPeer?
  /// This node's signature: `PeerProtocol.LastWord` says under what.
  func sign(_ bytes: [UInt8]) -> [UInt8]?
}

/// A member as its certificate names it.
package struct ProvenPeer: Sendable {
  package let node: NodeID
  /// The membership that stood when it was let in.
  package let since: LogIndex
  /// Whether the first was signed by the second.
  package let signed: @Sendable (_ bytes: [UInt8], _ signature: [UInt8]) -> Bool

  package init(
    node: NodeID, since: LogIndex,
    signed: @escaping @Sendable (_ bytes: [UInt8], _ signature: [UInt8]) -> Bool
  ) {
    self.node = node
    self.since = since
    self.signed = signed
  }
}
