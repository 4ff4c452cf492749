package import BinaryCodec

/// The door of a node's interfaces: open to everybody, or with a keeper who finds out who comes in.
/// On the interfaces' event loop.
package final class Door {
  /// Whether everybody must say who he is. A plain value, since each request looks at it.
  package var isClosed = false
  package let keeper: (any Doorkeeper)?
  /// Hears whom an interface turned away by itself: the user, if he is known; what was asked for;
  /// and why it was refused.
  package var refused: (String?, String, ClientError) -> Void = { _, _, _ in }

  package init(_ keeper: (any Doorkeeper)? = nil) { self.keeper = keeper }
}

/// What somebody shows to say who he is. Boxed: most requests have none.
package indirect enum Proof: Hashable, Sendable {
  /// `user:password` in base64, as HTTP Basic has it.
  case basic(Bytes)
  /// From `Doorkeeper.signIn`.
  case token(Bytes)
  /// The name in a client's certificate, once TLS has found that it is his.
  case certificate(String)
}

/// Finds out who asks. Each closure is called once, before the call returns or later on the event
/// loop.
package protocol Doorkeeper: AnyObject {
  func identify(_ proof: Proof, _ then: @escaping (Result<Caller, ClientError>) -> Void)
  /// Hands out a token for a password.
  func signIn(
    _ user: String, _ password: Bytes, _ then: @escaping (Result<SignIn, ClientError>) -> Void)
  /// What the cluster keeps of a new password.
  func record(
    _ password: Bytes, _ then: @escaping (Result<PasswordRecord, ClientError>) -> Void)
  /// Whether the caller has the role root, as far as this node knows.
  func isRoot(_ caller: Caller?) -> Bool
}

/// A token, and when it ends at the latest: in milliseconds since 1970.
package struct SignIn: Hashable, Sendable {
  package let token: String
  package let end: UInt64

  package init(token: String, end: UInt64) {
    self.token = token
    self.end = end
  }
}
