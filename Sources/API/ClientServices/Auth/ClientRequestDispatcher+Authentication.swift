package import BinaryCodec
package import ClientProtocol

/// The role needed to call a route or method while authentication is enabled. Key permissions are
/// checked later, by the state machine.
package enum RequiredRole: Sendable {
  case anonymous
  case user
  case root
}

extension ClientRequestDispatcher {
  /// Authenticates the caller, and records any denial in the audit log.
  /// - Parameters:
  ///   - action: The route or method, for the audit log.
  ///   - completion: Receives nil if no authentication is needed.
  package func authenticate(
    _ credential: Credential?, from address: String? = nil, as role: RequiredRole,
    action: @escaping @autoclosure () -> String, isStillNeeded: @escaping () -> Bool,
    _ completion: @escaping Completion<Caller?>
  ) {
    guard role != .anonymous else { return completion(.success(nil)) }
    checkAuthEnabled(expected: credential?.isExplicit == true) { isRequired in
      guard isRequired else {
        if credential != nil { self.hasIgnoredCredential = true }
        return completion(.success(nil))
      }
      guard let credential, let authenticator = self.authenticator else {
        self.recordDenial(ClientError(.notSignedIn), of: action(), to: nil, from: address)
        return completion(.failure(ClientError(.notSignedIn)))
      }
      self.verify(with: authenticator) { (done: @escaping Completion<Caller?>) in
        authenticator.identify(credential, isStillNeeded: isStillNeeded) { result in
          done(
            result.flatMap {
              role == .user || authenticator.isRoot($0)
                ? .success($0) : .failure(ClientError(.forbidden(.everything)))
            })
        }
      } completion: { result in
        if case .failure(let error) = result {
          self.recordDenial(
            error, of: action(), to: authenticator.claimedUser(in: credential), from: address)
        }
        completion(result)
      }
    }
  }

  /// Rechecks a caller against this node's current users, and records any denial in the audit log.
  /// Use this when a response is produced some time after `authenticate` and bypasses the replica's
  /// permission checks.
  /// - Returns: The denial, or nil if the caller still has the role.
  package func denial(
    of caller: Caller?, from address: String? = nil, as role: RequiredRole,
    for action: @autoclosure () -> String
  ) -> ClientError? {
    guard requiresAuthentication, role != .anonymous,
      let rejection = rejection(of: caller, as: role)
    else { return nil }
    let error = ClientError(rejection)
    guard !isSpuriousDenial(.failed(error), for: caller) else { return .usersNotLoaded }
    recordDenial(error, of: action(), to: caller?.name, from: address)
    return error
  }

  private func rejection(of caller: Caller?, as role: RequiredRole) -> StoreRejection? {
    guard let caller, let authenticator else { return .notSignedIn }
    guard case .user(let name, let password) = caller else { return nil }
    guard authenticator.accepts(name, version: password) else { return .signInAgain }
    return role == .user || authenticator.isRoot(caller) ? nil : .forbidden(.everything)
  }

  /// Determines whether authentication is enabled. If the client expects authentication but it is
  /// disabled locally, this node first catches up with the leader, because it may not have applied
  /// the enabling log entry yet.
  package func checkAuthEnabled(expected: Bool, _ completion: @escaping (Bool) -> Void) {
    guard expected, !requiresAuthentication, authenticator != nil, port.leader != nil else {
      return completion(requiresAuthentication)
    }
    synchronize { _ in completion(self.requiresAuthentication) }
  }

  /// Returns whether `response` is a "not signed in" error that this node may have caused by
  /// ignoring the client's credential. A lagging or leaderless node ignores credentials until it
  /// applies the entry that enables authentication.
  func isSpuriousDenial(_ response: ClientReply.Body, for caller: Caller?) -> Bool {
    guard caller == nil, hasIgnoredCredential else { return false }
    if case .written(let result) = response { return result.outcome == .refused(.notSignedIn) }
    return response == .failed(ClientError(.notSignedIn))
  }

  /// Runs the credential check `check`. This node's copy of the users may be stale, so a denial is
  /// reported only after the node has caught up with the cluster. If it cannot catch up, the result
  /// is a retryable error that says why.
  func verify<Value>(
    with authenticator: any Authenticator, attempts: Int = Limits.authenticationAttempts,
    _ check: @escaping (@escaping Completion<Value>) -> Void,
    completion: @escaping Completion<Value>
  ) {
    let generation = authenticator.generation
    pendingVerifications += 1
    check { result in
      self.pendingVerifications -= 1
      guard case .failure(let denial) = result, denial.isDenial, attempts > 1 else {
        return completion(result)
      }
      // A restarted node may not have replayed the log entry that creates the user yet. In that
      // case wait only for the local replay, and then check again.
      let wasReplayingLog = self.isReplayingLog
      self.synchronize(wasReplayingLog ? .stale : .linearizable) { synchronized in
        if case .failure(let error) = synchronized {
          return completion(.failure(.cannotVerify(because: error)))
        }
        guard wasReplayingLog || authenticator.generation != generation else {
          return completion(result)
        }
        self.verify(with: authenticator, attempts: attempts - 1, check, completion: completion)
      }
    }
  }

  /// Throws unless the cluster's feature level supports `feature`, which is named in the error.
  package func requireLifecycle(for feature: String) throws(ClientError) {
    guard let authenticator, !isReplayingLog else { throw .usersNotLoaded }
    guard !authenticator.hasLifecycle else { return }
    throw .badRequest("\(feature) needs feature level 7; run kvctl cluster upgrade")
  }

  /// Records `error` in the audit log, if it denies access.
  /// - Parameter user: The claimed user name. Logged only if that user exists, because an unknown
  ///   name may be a password typed into the wrong field.
  package func recordDenial(
    _ error: ClientError, of action: String, to user: String?, from address: String?
  ) {
    guard error.isDenial, let audit else { return }
    let known = user.flatMap { authenticator?.hasUser($0) == true ? $0 : nil }
    audit.record(
      AuditEvent(user: known, address: address, action: action, outcome: error.code.rawValue))
  }
}

extension RequestContext {
  /// Exchanges a password for a token.
  package func logIn(
    _ user: String, password: Bytes, _ completion: @escaping Completion<AccessToken>
  ) {
    guard let authenticator = services.authenticator else {
      return completion(.failure(.usersNotLoaded))
    }
    let logIn = {
      self.services.verify(with: authenticator) {
        authenticator.logIn(user, password: password, isStillNeeded: { !self.isEnded }, $0)
      } completion: { result in
        if case .failure(let error) = result {
          self.services.recordDenial(error, of: "log in", to: user, from: self.address)
        }
        if !self.isEnded { completion(result) }
      }
    }
    // Catch up with the leader before issuing the token. A token embeds the version of the user's
    // credentials, so a lagging node could issue one that is already invalid.
    if services.port.leader == nil { logIn() } else { services.synchronize { _ in logIn() } }
  }
}

extension Credential {
  /// The identity in the root user's client certificate. Anyone with the CA key can issue that
  /// certificate.
  package static var rootCertificate: Credential { .certificate("root") }

  /// Whether the credential shows that the client intends to authenticate. False for a certificate,
  /// because clients also present certificates to clusters that use TLS but have authentication
  /// disabled.
  package var isExplicit: Bool { if case .certificate = self { false } else { true } }
}

extension ClientError {
  static let usersNotLoaded = ClientError(
    .starting, "this node has not loaded the users yet; retry, or use another node",
    outcome: .notApplied, retryable: true)

  fileprivate static func cannotVerify(because cause: ClientError) -> ClientError {
    ClientError(
      cause.code, "cannot verify the credentials: \(cause.message)", outcome: .notApplied,
      retryable: true, leader: cause.leader, cause: cause.cause ?? .credentialsUnverified)
  }
}
