package import BinaryCodec
package import ClientProtocol
package import Determinism

/// A client's proof of identity. Indirect to keep requests small, because most have no credential.
package indirect enum Credential: Hashable, Sendable {
  /// `user:password` in base64, as in HTTP Basic.
  case basic(Bytes)
  /// A token issued by a login.
  case token(Bytes)
  /// The name in a client certificate that TLS has verified.
  /// - Parameter creation: The user's creation number, if the certificate is bound to one.
  case certificate(String, creation: UInt64? = nil)
}

/// The result of a login.
package struct AccessToken: Hashable, Sendable {
  package let text: String
  /// The token's expiry time, in milliseconds since the Unix epoch.
  package let expiry: UInt64
  /// A token that stays valid while it is in use, for etcd's API. Nil below feature level 7.
  package var renewableText: String?
  /// The version of the password that was given (`UserView.password`).
  package let passwordVersion: UInt64

  package init(
    text: String, expiry: UInt64, renewableText: String? = nil, passwordVersion: UInt64 = 0
  ) {
    self.passwordVersion = passwordVersion
    (self.text, self.expiry, self.renewableText) = (text, expiry, renewableText)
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

  /// Whether the credential of `Caller.user(name, password: version)` still works.
  func accepts(_ name: String, version: UInt64) -> Bool

  /// Whether `FeatureLevel.credentialLifecycle` is active.
  var hasLifecycle: Bool { get }

  /// The number that binds a certificate to this user, and not to a later one of the same name.
  func creation(of user: String) -> UInt64?

  /// How often an open stream must present a token to keep it valid. Nil if that has no effect.
  var renewalInterval: TimeSpan? { get }

  /// Returns the user's password verifier and its version (`UserView.password`), or nil if there is
  /// none.
  func password(of user: String) -> (record: PasswordRecord, number: UInt64)?

  /// Returns the user name in a credential, without verifying it.
  func claimedUser(in credential: Credential) -> String?
}

// The defaults are for authenticators that know only names.
extension Authenticator {
  package func password(of user: String) -> (record: PasswordRecord, number: UInt64)? { nil }
  package func accepts(_ name: String, version: UInt64) -> Bool {
    hasUser(name) && (version == 0 || password(of: name)?.number == version)
  }
  package var hasLifecycle: Bool { false }
  package func creation(of user: String) -> UInt64? { nil }
  package var renewalInterval: TimeSpan? { nil }
}
