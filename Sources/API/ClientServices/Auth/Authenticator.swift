package import BinaryCodec
package import ClientProtocol

/// What a client presents to prove who it is. Boxed, because most requests have none.
package indirect enum Credential: Hashable, Sendable {
  /// `user:password` in base64, as in HTTP Basic.
  case basic(Bytes)
  /// From a login.
  case token(Bytes)
  /// The name in a client certificate that TLS has verified.
  case certificate(String)
}

/// The result of a login.
package struct AccessToken: Hashable, Sendable {
  package let text: String
  /// In milliseconds since 1970.
  package let expiry: UInt64

  package init(text: String, expiry: UInt64) {
    self.text = text
    self.expiry = expiry
  }
}

/// Checks credentials against the users that this node knows; `Services` handles a node that lags.
///
/// A completion is called once, possibly before the call returns. Hashing a password is slow, so it
/// may be skipped once `isWanted` returns false.
package protocol Authenticator: AnyObject {
  /// Changes whenever users or roles do.
  var generation: UInt64 { get }

  func identify(
    _ credential: Credential, isWanted: @escaping () -> Bool,
    _ completion: @escaping Completion<Caller>)

  func logIn(
    _ user: String, password: Bytes, isWanted: @escaping () -> Bool,
    _ completion: @escaping Completion<AccessToken>)

  /// What the cluster stores of a new password.
  func hash(
    _ password: Bytes, isWanted: @escaping () -> Bool,
    _ completion: @escaping Completion<PasswordRecord>)

  func isRoot(_ caller: Caller) -> Bool

  func hasUser(_ name: String) -> Bool

  /// The user's stored password and its number (`UserView.password`); nil if there is none.
  func password(of user: String) -> (record: PasswordRecord, number: UInt64)?

  /// The user that a credential claims to be of, unverified.
  func claimedUser(in credential: Credential) -> String?
}

extension Authenticator {
  /// For an authenticator whose users have no passwords.
  package func password(of user: String) -> (record: PasswordRecord, number: UInt64)? { nil }
}
