package import BinaryCodec
package import ClientProtocol
package import ClientServices
package import Determinism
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
    /// The `generation` in which the token last matched its user.
    var generation: UInt64?
    /// When the token expires, or is due for renewal.
    var nextCheck: UInt64 = 0
    var nextRenewal: UInt64 = 0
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
  /// Submits the renewal of a user's token.
  package var renew: (String, TokenRenewal) -> Void = { _, _ in }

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

  /// Creates the authenticator of `services`, with the system's clock.
  package convenience init(
    for services: ClientRequestDispatcher, on loop: any EventLoop, cache: CredentialCache
  ) {
    self.init(on: loop, cache: cache) { UInt64(max(0, Date().timeIntervalSince1970) * 1000) }
    renew = { [weak services] in services?.renewToken(of: $0, $1) }
    services.authenticator = self
  }

  /// Replaces the user table.
  package func update(_ permissions: AuthTable) {
    self.permissions = permissions
    generation += 1
  }

  package func isRoot(_ caller: Caller) -> Bool { permissions?.isRoot(caller) ?? false }
  package func hasUser(_ name: String) -> Bool { permissions?.user(named: name) != nil }
  package var hasLifecycle: Bool { permissions?.hasLifecycle ?? false }
  package func creation(of user: String) -> UInt64? { permissions?.user(named: user)?.creation }

  package var renewalInterval: TimeSpan? {
    hasLifecycle ? .milliseconds(cache.lifetimes.margin) : nil
  }

  package func accepts(_ name: String, version: UInt64) -> Bool {
    permissions?.user(named: name)?.accepts(version: version) ?? false
  }

  package func password(of name: String) -> (record: PasswordRecord, number: UInt64)? {
    guard let user = permissions?.user(named: name), let record = user.password else { return nil }
    return (record, user.passwordVersion)
  }

  package func claimedUser(in credential: Credential) -> String? {
    switch credential {
    case .certificate(let name, _): name
    case .token(let text): BearerToken.read(text)?.token.user
    case .basic(let text): Self.split(text)?.user
    }
  }

  package func identify(
    _ credential: Credential, isStillNeeded isWanted: @escaping () -> Bool,
    _ completion: @escaping Completion<Caller>
  ) {
    switch credential {
    case .certificate(let name, let creation):
      guard let user = permissions?.user(named: name), creation ?? user.creation == user.creation
      else { return completion(.failure(.unknownCertificate)) }
      completion(.success(.user(name, password: creation.map(~) ?? 0)))
    case .token(let text): completion(verify(token: text))
    case .basic(let text):
      guard let (user, password) = Self.split(text) else {
        return completion(.failure(.wrongPassword))
      }
      verify(user, password, needsToken: false, isWanted) { result in
        completion(result.map { .user(user, password: $0.token.passwordVersion) })
      }
    }
  }

  package func logIn(
    _ user: String, password: Bytes, isStillNeeded isWanted: @escaping () -> Bool,
    _ completion: @escaping Completion<AccessToken>
  ) {
    verify(user, password, needsToken: true, isWanted) { result in
      completion(
        result.map { login in
          var token = login.token
          if !self.hasLifecycle { token.renewableText = nil }
          return token
        })
    }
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
    guard var verified = tokens[key] ?? verifySignature(of: text) else {
      return .failure(.badToken)
    }
    let (token, now) = (verified.token, clock())
    if verified.generation == generation, now < verified.nextCheck {
      return .success(verified.caller)
    }
    guard let permissions,
      permissions.user(named: token.user)?.password(version: token.passwordVersion) != nil
    else { return .failure(.badToken) }
    let expiry =
      token.isRenewable ? permissions.expiry(ofToken: token.expiry, user: token.user) : token.expiry
    guard now < expiry else { return .failure(.badToken) }
    (verified.generation, verified.nextCheck) = (generation, expiry)
    if token.isRenewable {
      let idle = cache.lifetimes.idle
      let due = max(expiry - min(expiry, idle), verified.nextRenewal)
      if now >= due {
        verified.nextRenewal = now + min(Limits.renewalRetry, cache.lifetimes.margin)
        let renewed = now + idle + cache.lifetimes.margin
        renew(token.user, TokenRenewal(token: token.expiry, expiry: renewed, usedAt: now))
      }
      verified.nextCheck = min(expiry, max(due, verified.nextRenewal))
    }
    // Assign through the index, because a new key would be a slice of the request.
    if let index = tokens.index(forKey: key) { tokens.values[index] = verified }
    return .success(verified.caller)
  }

  private func verifySignature(of text: Bytes) -> VerifiedToken? {
    guard let (token, message, signature) = BearerToken.read(text),
      let password = permissions?.user(named: token.user)?.password(version: token.passwordVersion),
      password.verifies(signature, of: message)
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
    let entry = permissions?.user(named: user)
    let prefix = "\(entry?.passwordVersion ?? 0):\(user.utf8.count):\(user)"
    let digest = cache.digest(Array(prefix.utf8)[...] + password)
    if let entry, let login = cache.login(for: digest), login.cachedUntil > clock(),
      entry.password(version: login.token.passwordVersion) != nil,
      !needsToken || login.permissionsVersion == permissions?.permissionsVersion(of: entry)
    {
      return completion(.success(login))
    }
    waiters[digest, default: []].append(PendingLogin(isWanted: isWanted, completion: completion))
    guard waiters[digest]?.count == 1 else { return }
    let isAnyWanted = { self.waiters[digest]?.contains { $0.isWanted() } ?? false }
    cache.hashes.run(digest, for: entry == nil ? nil : user, on: loop, isWanted: isAnyWanted) {
      [strength] () -> PasswordDerivedKey? in
      if let record = entry?.password {
        return record.key(of: password) ?? entry?.overlap?.password.key(of: password)
      }
      // Hash the password even for an unknown user, so that response times do not reveal which
      // users exist.
      _ = PasswordDerivedKey(password, salt: [0], cost: strength.cost, passes: strength.passes)
      return nil
    } completion: { [self] hashed in
      let result = hashed.flatMap { login(of: user, with: $0) }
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

  private func login(of name: String, with key: PasswordDerivedKey?)
    -> Result<CachedLogin, ClientError>
  {
    // Look up the user again, because the password may have changed during hashing.
    guard let key, let permissions, let user = permissions.user(named: name),
      let version = [user.passwordVersion, user.overlap?.version ?? 0]
        .first(where: { user.password(version: $0)?.publicKey == key.publicKey })
    else { return .failure(.wrongPassword) }
    let (now, lifetimes) = (clock(), cache.lifetimes)
    let permissionsVersion = permissions.permissionsVersion(of: user)
    func sign(for lifetime: UInt64, isRenewable: Bool) -> String? {
      BearerToken(
        user: name, passwordVersion: version, permissionsVersion: permissionsVersion,
        expiry: now + lifetime, isRenewable: isRenewable
      ).signed(by: key)
    }
    guard let text = sign(for: lifetimes.fixed, isRenewable: false) else {
      return .failure(.wrongPassword)
    }
    let renewable = sign(for: lifetimes.idle + lifetimes.margin, isRenewable: true)
    // A cached token must have most of its lifetime left.
    let cached = min(Limits.cacheMilliseconds, lifetimes.margin, lifetimes.fixed / 4)
    return .success(
      CachedLogin(
        permissionsVersion: permissionsVersion,
        token: AccessToken(
          text: text, expiry: now + lifetimes.fixed, renewableText: renewable,
          passwordVersion: version),
        cachedUntil: now + cached))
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
    "the token is invalid, has expired, or was ended by a new password or a revocation; log in "
      + "again")
  fileprivate static let unknownCertificate = denial(
    "the client certificate does not match any user of this cluster; if its user was removed and "
      + "added again, issue a new one with kvctl user cert")
  fileprivate static let badPassword = badRequest(
    "a password must have 1 to \(Limits.password) bytes")

  private static func denial(_ message: String) -> ClientError {
    ClientError(.unauthenticated, message, outcome: .notApplied, retryable: false)
  }
}
