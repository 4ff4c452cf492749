package import BinaryCodec
package import ClientProtocol

/// A client's proof of identity. Indirect to keep requests small, because most have no credential.
package indirect enum Credential: Hashable, Sendable {
  /// `user:password` in base64, as in HTTP Basic.
  case basic(Bytes)
  /// A token issued by a login.
  case token(Bytes)
  /// The name in a client certificate that TLS has verified.
  case certificate(String)
}

/// The result of a login.
package struct AccessToken: Hashable, Sendable {
  package let text: String
  /// The token's expiry time, in milliseconds since the Unix epoch.
  package let expiry: UInt64

  package init(text: String, expiry: UInt64) {
    self.text = text
    self.expiry = expiry
  }
}

/// Checks credentials against this node's copy of the users. `ClientRequestDispatcher` handles the
/// case where that copy is stale.
///
/// Each completion is called once, possibly before the method returns. Hashing a password is slow,
/// so it may be skipped once `isStillNeeded` returns false.
package protocol Authenticator: AnyObject {
  /// A counter that changes whenever a user or role is modified.
  var generation: UInt64 { get }

  func identify(
    _ credential: Credential, isStillNeeded: @escaping () -> Bool,
    _ completion: @escaping Completion<Caller>)

  func logIn(
    _ user: String, password: Bytes, isStillNeeded: @escaping () -> Bool,
    _ completion: @escaping Completion<AccessToken>)

  /// Derives the verifier to store for a new password.
  func hash(
    _ password: Bytes, isStillNeeded: @escaping () -> Bool,
    _ completion: @escaping Completion<PasswordRecord>)

  func isRoot(_ caller: Caller) -> Bool

  func hasUser(_ name: String) -> Bool

  /// Returns the user's password verifier and its version (`UserView.password`), or nil if there is
  /// none.
  func password(of user: String) -> (record: PasswordRecord, number: UInt64)?

  /// Returns the user name in a credential, without verifying it.
  func claimedUser(in credential: Credential) -> String?
}

extension Authenticator {
  /// The default implementation, for authenticators that store no passwords.
  package func password(of user: String) -> (record: PasswordRecord, number: UInt64)? { nil }
}
