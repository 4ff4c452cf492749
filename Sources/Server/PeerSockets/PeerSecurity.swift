package import NIOCore
package import RaftTypes

/// Provides TLS and authentication for peer connections. Called on the hub's event loop.
package protocol PeerSecurity: AnyObject {
  /// Whether plaintext peers are also accepted, as during a migration to TLS.
  var allowsPlaintext: Bool { get }
  /// The TLS handler for an accepted connection.
  /// - Parameter isFromMemberHost: whether its handshake should go before those of other hosts.
  func makeServerHandler(isFromMemberHost: Bool) throws -> any ChannelHandler
  /// The TLS handler for an outgoing connection.
  func makeClientHandler() throws -> any ChannelHandler
  /// The member in the remote certificate, or nil if it is not a member certificate.
  func peer(on channel: any Channel) -> VerifiedPeer?
  /// Whether an encrypted connection should be replaced, because this node has a new certificate
  /// or the remote one is no longer valid.
  func isOutdated(_ channel: any Channel) -> Bool
  /// Uses this node's private key to sign a notice that tells peers that it has released a floating
  /// IP.
  func sign(_ bytes: [UInt8]) -> [UInt8]?
}

/// A member identified by its TLS certificate.
package struct VerifiedPeer: Sendable {
  package let node: NodeID
  /// A log index at which this member was already admitted to the cluster. It comes from the
  /// member's certificate, and may increase when that certificate is renewed.
  package let since: LogIndex
  /// The member's DER-encoded certificate.
  let certificate: [UInt8]
  /// Checks the member's signature of `bytes`.
  package let verify: @Sendable (_ bytes: [UInt8], _ signature: [UInt8]) -> Bool

  package init(
    node: NodeID, since: LogIndex, certificate: [UInt8],
    verify: @escaping @Sendable (_ bytes: [UInt8], _ signature: [UInt8]) -> Bool
  ) {
    self.node = node
    self.since = since
    self.certificate = certificate
    self.verify = verify
  }
}
