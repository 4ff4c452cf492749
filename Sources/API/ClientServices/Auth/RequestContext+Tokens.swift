internal import BinaryCodec
package import ClientProtocol
internal import Determinism

extension ClientRequestDispatcher {
  /// Records in the log that a token is in use.
  package func renewToken(of user: String, _ renewal: TokenRenewal, attempt: Int = 1) {
    guard let request = try? encode(.auth([.renewToken(user, renewal)])) else { return }
    let handler = ReplyHandler { [weak self] reply in
      guard case .failed(let error) = reply.body, error.code != .stopping,
        attempt < Limits.tokenRenewalAttempts
      else { return }
      _ = self?.environment.schedule(after: Limits.tokenRenewalTimeout) { [weak self] in
        self?.renewToken(of: user, renewal, attempt: attempt + 1)
      }
    }
    submit(
      request, as: .cluster, timeout: Limits.tokenRenewalTimeout, minIndex: nil, to: handler, tag: 0
    )
  }
}

extension RequestContext {
  /// Counts this long-lived call as use of its token. A client may only watch for days, and then
  /// need the token for its next call.
  package func keepRenewing(_ credential: Credential?) {
    guard case .token? = credential, let credential, let authenticator = services.authenticator,
      let interval = authenticator.renewalInterval
    else { return }
    schedule(after: interval) {
      authenticator.identify(credential, isStillNeeded: { false }) { _ in }
      self.keepRenewing(credential)
    }
  }

  /// Invalidates every login token, and ends every call that was authenticated by a token or a
  /// password. Passwords stay valid.
  ///
  /// Tokens are bound to a password version, so this rewrites each stored password hash to give it
  /// a new version. No extra role or new command type is needed, and every release already compares
  /// the version in its permission checks.
  /// That also ends every overlap of an old password.
  /// - Parameter user: Limits the revocation to one user.
  package func revokeTokens(of user: String? = nil, _ completion: @escaping Completion<Void>) {
    submitStep(.examine(.usersAndRoles, .linearizable), completion) { reply throws(ClientError) in
      guard case .found(.auth(let view)) = reply else { throw .unexpectedReply }
      guard view.isWhole else { throw ClientError(.forbidden(.everything)) }
      let users = view.users.filter { user == nil || $0.name == user }
      guard user == nil || !users.isEmpty else { throw ClientError(.auth(.noSuchUser)) }
      let names = users.filter { $0.password > 0 }.map(\.name)
      // Revoke the caller's own tokens last. Otherwise the caller would lose access before the
      // remaining batches are written.
      let callerName = self.caller?.name
      let ordered = names.filter { $0 != callerName } + names.filter { $0 == callerName }
      self.revokeTokens(of: ordered[...], after: view.changes, completion)
    }
  }

  /// Revokes the tokens of `users` in batches.
  /// - Parameter changes: The current count of user and role changes (`AuthView.changes`), from a
  ///   linearizable read. Used to detect concurrent changes.
  private func revokeTokens(
    of users: ArraySlice<String>, after changes: UInt64, _ completion: @escaping Completion<Void>
  ) {
    guard !users.isEmpty else { return completion(.success(())) }
    guard let authenticator = services.authenticator else {
      return completion(.failure(.usersNotLoaded))
    }
    let batch = users.prefix(Limits.tokensRevokedAtOnce).compactMap { user in
      authenticator.password(of: user).map { AuthChange.setPassword(user, $0.record) }
    }
    write(.auth(batch)) { result in
      if case .failure(let error) = result { return completion(.failure(error)) }
      // Auth changes have no compare-and-swap, so this write may have overwritten a concurrent
      // password change. Reread the change counter to detect that.
      self.submit(.examine(.auth(), .linearizable), as: .cluster) { reply in
        guard case .found(.auth(let view)) = reply.body else {
          return completion(.failure(.revocationUnconfirmed(reply.body.failure)))
        }
        guard view.changes == changes + 1 else { return completion(.failure(.concurrentChange)) }
        self.revokeTokens(
          of: users.dropFirst(Limits.tokensRevokedAtOnce), after: view.changes, completion)
      }
    }
  }
}

extension ClientError {
  fileprivate static let concurrentChange = ClientError(
    .changeUnderWay,
    "users or roles were changed while tokens were being revoked; set any password that was "
      + "changed in the last few seconds again, and then repeat this request",
    outcome: .unknown, retryable: false)

  fileprivate static func revocationUnconfirmed(_ cause: ClientError) -> ClientError {
    ClientError(
      cause.code, "some tokens may still be valid, so repeat this request: \(cause.message)",
      outcome: .unknown, retryable: true, cause: cause.cause)
  }
}
