package import ClientProtocol
package import ClientServices
package import Determinism
package import NIOCore

/// Provides TLS and certificate identities for client connections. Called on the server's event
/// loop.
package protocol ClientTLSProvider: AnyObject {
  /// Whether clients without TLS are also served.
  var allowsPlaintext: Bool { get }
  /// Whether clients must present a certificate that was issued to a user.
  var requiresClientCertificate: Bool { get }
  /// Returns a handler that adds a TLS handler called `name` once the loop has time for it.
  /// - Parameters:
  ///   - isPreferred: Whether the handshake goes before those that are not.
  ///   - onQueueChange: Gets the input that has left the socket and waits to reach TLS, and nil
  ///     when that wait ends.
  func makeTLSHandler(
    named name: String, isPreferred: Bool, onQueueChange: @escaping (QueuedTLSInput?) -> Void
  ) -> any ChannelHandler
  /// Returns the user in the client's certificate, or nil if it presented none.
  func certificate(on channel: any Channel) -> Credential?
  /// Issues a key and a certificate to a user. `completion` is called once, on the event loop.
  func issueCertificate(
    to user: String, creation: UInt64, validity: TimeSpan,
    _ completion: @escaping Completion<UserCertificate>)
  /// Consumes a single-use join token. `completion` is called once, asynchronously, on the event
  /// loop.
  func redeemJoinToken(
    _ secret: String, _ completion: @escaping (Result<NodeEnrollment, ClientError>) -> Void)
  /// Carries out one step of a CA rotation. `completion` is called once, on the event loop.
  func updateCA(_ text: String, signature: String, _ completion: @escaping (ClientError?) -> Void)
}

/// The input of a new connection that waits behind other handshakes.
package enum QueuedTLSInput: Sendable {
  /// The server has not responded yet, so the client cannot have sent a request.
  case clientHello
  case possibleRequest
}

/// The node ID and CA that a joining node receives for its join token.
package struct NodeEnrollment: Sendable {
  package let node: UInt64
  /// The log index of the current cluster configuration.
  package let membershipIndex: UInt64
  /// The cluster's CA certificate, in PEM format.
  package let certificate: String
  package let key: String

  package init(node: UInt64, membershipIndex: UInt64, certificate: String, key: String) {
    self.node = node
    self.membershipIndex = membershipIndex
    self.certificate = certificate
    self.key = key
  }
}
