internal import BinaryCodec
internal import ClientServices
internal import Crypto
internal import FoundationEssentials
internal import Synchronization

/// The verified passwords and the hashing threads that all of a node's `UserAuthenticator`s share.
package final class CredentialCache: Sendable {
  struct Login: Sendable {
    let permissionsVersion: UInt64
    let token: AccessToken
    let cachedUntil: UInt64
  }

  let lifetimes: TokenLifetimes
  let hashes = PasswordHashQueue()
  private let secret = SymmetricKey(size: .bits256)
  private let logins = Mutex<[Data: Login]>([:])

  package init(_ lifetimes: TokenLifetimes = TokenLifetimes()) { self.lifetimes = lifetimes }

  /// Stops the hashing threads and fails the logins that wait for them. Call it before the event
  /// loops shut down. Later calls do nothing.
  package func stop() { hashes.stop() }

  /// A keyed hash, so that the cache holds no password.
  func digest(_ text: Bytes) -> Data {
    Data(HMAC<SHA256>.authenticationCode(for: Array(text), using: secret))
  }

  func login(for digest: Data) -> Login? { logins.withLock { $0[digest] } }

  func store(_ login: Login, for digest: Data) {
    logins.withLock {
      if $0.count >= Limits.cacheCapacity { $0.removeAll(keepingCapacity: true) }
      $0[digest] = login
    }
  }
}
