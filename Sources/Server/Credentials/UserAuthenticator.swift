package import BinaryCodec
package import ClientProtocol
package import ClientServices
internal import FoundationEssentials
internal import JSONText
package import KeyValueStore
internal import LoopEnvironment
package import NIOCore

/// Verifies passwords, tokens and client certificate names against this node's user table. Confined
/// to one event loop.
///
/// Passwords are cached for the whole node, and tokens for this loop. A cached result is
/// valid only while the user's entry is unchanged, so a password change takes effect immediately.
package final class UserAuthenticator: Authenticator {
  private typealias CachedLogin = CredentialCache.Login

  private struct VerifiedToken {
    let token: BearerToken
    let caller: Caller
    /// The `generation` in which the token last matched its user's entry.
    var generation: UInt64?
  }

  private struct PendingLogin {
    let isWanted: () -> Bool
    let completion: Completion<CachedLogin>
  }

  private let loop: any EventLoop
  private let cache: CredentialCache
  private let strength: (cost: UInt8, passes: UInt8)
  private let clock: () -> UInt64
  private var permissions: AuthTable?
  /// Tokens whose signature was verified. Each loop has its own, so that a request takes no lock.
  private var tokens: [TokenText: VerifiedToken] = [:]
  /// Requests waiting for a password hash, keyed by credential digest. Concurrent logins with the
  /// same credentials share one hash computation.
  private var waiters: [Data: [PendingLogin]] = [:]
  package private(set) var generation: UInt64 = 0

  /// - Parameters:
  ///   - strength: scrypt's parameters for new passwords; tests use cheaper ones.
  ///   - clock: milliseconds since 1970.
  package init(
    on loop: any EventLoop, cache: CredentialCache, strength: (cost: UInt8, passes: UInt8)? = nil,
    now clock: @escaping () -> UInt64
  ) {
    self.loop = loop
    self.cache = cache
    self.strength = strength ?? (Limits.cost, Limits.passes)
    self.clock = clock
  }

  /// Replaces the user table.
  package func update(_ permissions: AuthTable) {
    self.permissions = permissions
    generation += 1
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
    let (salt, (cost, passes)) = (PasswordRecord.randomSalt(), strength)
    // Queue under the empty user name, so that new passwords use no real user's share of the queue.
    cache.hashes.run(Data(salt), for: "", on: loop, isWanted: isWanted) {
      PasswordDerivedKey(password, salt: salt, cost: cost, passes: passes)
    } completion: { hashed in
      completion(
        hashed.flatMap { key in
          guard let key else { return .failure(.badPassword) }
          return .success(
            PasswordRecord(salt: salt, cost: cost, passes: passes, publicKey: key.publicKey))
        })
    }
  }

  private func verify(token text: Bytes) -> Result<Caller, ClientError> {
    let key = TokenText(bytes: text)
    guard let verified = tokens[key] ?? verifySignature(of: text) else {
      return .failure(.badToken)
    }
    let token = verified.token
    guard token.expiry > clock() else { return .failure(.badToken) }
    if verified.generation != generation {
      guard let entry = permissions?.entry(of: token.user), entry.number == token.passwordVersion,
        entry.changed == token.permissionsVersion
      else { return .failure(.badToken) }
      tokens[key]?.generation = generation
    }
    return .success(verified.caller)
  }

  private func verifySignature(of text: Bytes) -> VerifiedToken? {
    guard let (token, message, signature) = BearerToken.read(text),
      let entry = permissions?.entry(of: token.user), entry.number == token.passwordVersion,
      entry.password?.verifies(signature, of: message) == true
    else { return nil }
    if tokens.count >= Limits.cacheCapacity { tokens.removeAll(keepingCapacity: true) }
    let verified = VerifiedToken(
      token: token, caller: .user(token.user, password: token.passwordVersion))
    // Copy the text, because a slice would keep the whole request in memory.
    tokens[TokenText(bytes: text.withUnsafeBytes { Bytes($0) })] = verified
    return verified
  }

  /// Verifies a password, using the login cache if possible.
  /// - Parameter needsToken: If true, a cached login is used only if its token is still valid.
  private func verify(
    _ user: String, _ password: Bytes, needsToken: Bool, _ isWanted: @escaping () -> Bool,
    _ completion: @escaping Completion<CachedLogin>
  ) {
    let entry = permissions?.entry(of: user)
    let prefix = "\(entry?.number ?? 0):\(user.utf8.count):\(user)"
    let digest = cache.digest(Array(prefix.utf8)[...] + password)
    if let login = cache.login(for: digest), login.cachedUntil > clock(),
      !needsToken || login.entry == entry
    {
      return completion(.success(login))
    }
    waiters[digest, default: []].append(PendingLogin(isWanted: isWanted, completion: completion))
    guard waiters[digest]?.count == 1 else { return }
    let isAnyWanted = { self.waiters[digest]?.contains { $0.isWanted() } ?? false }
    cache.hashes.run(digest, for: entry == nil ? nil : user, on: loop, isWanted: isAnyWanted) {
      [strength] () -> PasswordDerivedKey? in
      if let record = entry?.password { return record.key(of: password) }
      // Hash the password even for an unknown user, so that response times do not reveal which
      // users exist.
      _ = PasswordDerivedKey(password, salt: [0], cost: strength.cost, passes: strength.passes)
      return nil
    } completion: { [self] hashed in
      let result = hashed.flatMap { login(of: user, checked: entry, with: $0) }
      if case .success(let login) = result { cache.store(login, for: digest) }
      complete((waiters.removeValue(forKey: digest) ?? [])[...], with: result)
    }
  }

  /// Thousands of clients may wait for one hash. Responding to all at once would stall the loop.
  private func complete(
    _ logins: ArraySlice<PendingLogin>, with result: Result<CachedLogin, ClientError>
  ) {
    for login in logins.prefix(Limits.loginBatch) { login.completion(result) }
    guard logins.count > Limits.loginBatch else { return }
    loop.scheduleAfterPoll { self.complete(logins.dropFirst(Limits.loginBatch), with: result) }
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
