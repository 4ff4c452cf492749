package import BinaryCodec
package import ClientProtocol
package import ClientServices
internal import Crypto
internal import FoundationEssentials
internal import JSONText
package import KeyValueStore
package import NIOCore

/// Verifies passwords, tokens and client certificate names against this node's user table. Confined
/// to the node's event loop.
///
/// Results are cached for a few minutes under a keyed hash of the credential. A cached result is
/// valid only while the user's entry is unchanged, so a password change takes effect immediately.
package final class UserAuthenticator: Authenticator {
  private struct CachedLogin {
    let entry: AuthTable.Entry
    let token: AccessToken
    let cachedUntil: UInt64
  }

  private struct PendingLogin {
    let isWanted: () -> Bool
    let completion: Completion<CachedLogin>
  }

  private let queue: PasswordHashQueue
  private let secret = SymmetricKey(size: .bits256)
  private let strength: (cost: UInt8, passes: UInt8)
  private let clock: () -> UInt64
  private var permissions: AuthTable?
  private var logins: [Data: CachedLogin] = [:]
  /// Tokens whose signature was verified.
  private var tokens: [Data: BearerToken] = [:]
  /// Requests waiting for a password hash, keyed by credential digest. Concurrent logins with the
  /// same credentials share one hash computation.
  private var waiters: [Data: [PendingLogin]] = [:]
  package private(set) var generation: UInt64 = 0

  /// - Parameters:
  ///   - strength: scrypt's parameters for new passwords; tests use cheaper ones.
  ///   - clock: milliseconds since 1970.
  package init(
    on loop: any EventLoop, strength: (cost: UInt8, passes: UInt8)? = nil,
    clock: @escaping () -> UInt64
  ) {
    queue = PasswordHashQueue(on: loop)
    self.strength = strength ?? (Limits.cost, Limits.passes)
    self.clock = clock
  }

  /// Replaces the user table.
  package func update(_ permissions: AuthTable) {
    self.permissions = permissions
    generation += 1
  }

  /// Stops the hashing threads.
  package func stop() {
    queue.stop()
    waiters = [:]
  }

  package func isRoot(_ caller: Caller) -> Bool { permissions?.isRoot(caller) ?? false }
  package func hasUser(_ name: String) -> Bool { permissions?.entry(of: name) != nil }

  package func password(of user: String) -> (record: PasswordRecord, number: UInt64)? {
    guard let entry = permissions?.entry(of: user), let record = entry.password else { return nil }
    return (record, entry.number)
  }

  package func claimedUser(in credential: Credential) -> String? {
    switch credential {
    case .certificate(let name): name
    case .token(let text): BearerToken.read(text)?.token.user
    case .basic(let text): Self.split(text)?.user
    }
  }

  package func identify(
    _ credential: Credential, isStillNeeded isWanted: @escaping () -> Bool,
    _ completion: @escaping Completion<Caller>
  ) {
    switch credential {
    case .certificate(let name):
      completion(hasUser(name) ? .success(.user(name, password: 0)) : .failure(.unknownCertificate))
    case .token(let text): completion(verify(token: text))
    case .basic(let text):
      guard let (user, password) = Self.split(text) else {
        return completion(.failure(.wrongPassword))
      }
      verify(user, password, needsToken: false, isWanted) { result in
        completion(result.map { .user(user, password: $0.entry.number) })
      }
    }
  }

  package func logIn(
    _ user: String, password: Bytes, isStillNeeded isWanted: @escaping () -> Bool,
    _ completion: @escaping Completion<AccessToken>
  ) {
    verify(user, password, needsToken: true, isWanted) { completion($0.map(\.token)) }
  }

  package func hash(
    _ password: Bytes, isStillNeeded isWanted: @escaping () -> Bool,
    _ completion: @escaping Completion<PasswordRecord>
  ) {
    guard (1...Limits.password).contains(password.count) else {
      return completion(.failure(.badPassword))
    }
    queue.run(isWanted: isWanted) { [strength] in
      PasswordRecord.make(password, cost: strength.cost, passes: strength.passes)
    } completion: {
      completion($0.flatMap { $0.map { .success($0) } ?? .failure(.badPassword) })
    }
  }

  private func verify(token text: Bytes) -> Result<Caller, ClientError> {
    let digest = digest(text)
    if tokens[digest] == nil, let (token, message, signature) = BearerToken.read(text),
      let entry = permissions?.entry(of: token.user), entry.number == token.passwordVersion,
      entry.password?.verifies(signature, of: message) == true
    {
      if tokens.count >= Limits.cacheCapacity { tokens.removeAll(keepingCapacity: true) }
      tokens[digest] = token
    }
    guard let token = tokens[digest], token.expiry > clock(),
      let entry = permissions?.entry(of: token.user), entry.number == token.passwordVersion,
      entry.changed == token.permissionsVersion
    else { return .failure(.badToken) }
    return .success(.user(token.user, password: token.passwordVersion))
  }

  /// Verifies a password, using the login cache if possible.
  /// - Parameter needsToken: If true, a cached login is used only if its token is still valid.
  private func verify(
    _ user: String, _ password: Bytes, needsToken: Bool, _ isWanted: @escaping () -> Bool,
    _ completion: @escaping Completion<CachedLogin>
  ) {
    let entry = permissions?.entry(of: user)
    let prefix = "\(entry?.number ?? 0):\(user.utf8.count):\(user)"
    let digest = digest(Array(prefix.utf8)[...] + password)
    if let login = logins[digest], login.cachedUntil > clock(), !needsToken || login.entry == entry
    {
      return completion(.success(login))
    }
    waiters[digest, default: []].append(PendingLogin(isWanted: isWanted, completion: completion))
    guard waiters[digest]?.count == 1 else { return }
    let isAnyWanted = { self.waiters[digest]?.contains { $0.isWanted() } ?? false }
    queue.run(isWanted: isAnyWanted) { [strength] () -> PasswordDerivedKey? in
      if let record = entry?.password { return record.key(of: password) }
      // Hash the password even for an unknown user, so that response times do not reveal which
      // users exist.
      _ = PasswordDerivedKey(password, salt: [0], cost: strength.cost, passes: strength.passes)
      return nil
    } completion: { [self] hashed in
      let result = hashed.flatMap { login(of: user, checked: entry, with: $0) }
      if case .success(let login) = result {
        if logins.count >= Limits.cacheCapacity { logins.removeAll(keepingCapacity: true) }
        logins[digest] = login
      }
      for waiter in waiters.removeValue(forKey: digest) ?? [] { waiter.completion(result) }
    }
  }

  private func login(
    of user: String, checked: AuthTable.Entry?, with key: PasswordDerivedKey?
  ) -> Result<CachedLogin, ClientError> {
    // Look up the user again, because the password may have changed during hashing.
    guard let key, let entry = permissions?.entry(of: user), entry.number == checked?.number else {
      return .failure(.wrongPassword)
    }
    let expiry = clock() + Limits.tokenMilliseconds
    let token = BearerToken(
      user: user, passwordVersion: entry.number, permissionsVersion: entry.changed, expiry: expiry)
    guard let text = token.signed(by: key) else { return .failure(.wrongPassword) }
    return .success(
      CachedLogin(
        entry: entry, token: AccessToken(text: text, expiry: expiry),
        cachedUntil: clock() + UInt64(Limits.cacheLifetime.nanoseconds / 1_000_000)))
  }

  private static func split(_ text: Bytes) -> (user: String, password: Bytes)? {
    guard text.count <= 2 * Limits.password, let bytes = Base64.decode(text),
      let colon = bytes.firstIndex(of: UInt8(ascii: ":"))
    else { return nil }
    return (String(decoding: bytes[..<colon], as: UTF8.self), bytes[(colon + 1)...])
  }

  private func digest(_ text: Bytes) -> Data {
    Data(HMAC<SHA256>.authenticationCode(for: Array(text), using: secret))
  }
}

extension ClientError {
  fileprivate static let wrongPassword = denial("invalid user name or password")
  fileprivate static let badToken = denial(
    "the token is invalid, has expired, or predates a change of the user's password or "
      + "permissions; log in again")
  fileprivate static let unknownCertificate = denial(
    "the client certificate does not match any user of this cluster")
  fileprivate static let badPassword = badRequest(
    "a password must have 1 to \(Limits.password) bytes")

  private static func denial(_ message: String) -> ClientError {
    ClientError(.unauthenticated, message, outcome: .notApplied, retryable: false)
  }
}
