package import ClientProtocol
package import NIOCore

/// Encrypts the connections of clients, and says who is behind them. On the server's event loop.
package protocol ClientSecurity: AnyObject {
  /// Whether clients who do not encrypt are served, too.
  var servesPlain: Bool { get }
  /// Whether only those are served who show a user's certificate.
  var needsName: Bool { get }
  /// A handler that stands between a connection and its socket.
  func encryption(for channel: any Channel) -> any ChannelHandler
  /// The user whom the client's certificate names; nil: it showed none.
  func callerName(on channel: any Channel) -> String?
  /// Uses up a token that lets one machine in. `take` is called once, later, on the event loop.
  func letIn(_ secret: String, _ take: @escaping (Result<Enrollment, ClientError>) -> Void)
  /// Carries out one step of a CA rotation. `completion` is called once, on the event loop.
  func updateCA(_ text: String, signature: String, _ completion: @escaping (ClientError?) -> Void)
}

/// What a new member is given.
package struct Enrollment: Sendable {
  package let node: UInt64
  /// The index of the membership that stands now.
  package let since: UInt64
  /// Of the cluster's authority, in PEM.
  package let certificate: String
  package let key: String

  package init(node: UInt64, since: UInt64, certificate: String, key: String) {
    self.node = node
    self.since = since
    self.certificate = certificate
    self.key = key
  }
}
