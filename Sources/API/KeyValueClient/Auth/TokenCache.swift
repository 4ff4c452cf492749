internal import Synchronization

/// Caches the login token that a client sends instead of its password.
///
/// Verifying a password costs a node 0.2 s of CPU time unless it has seen the password recently,
/// and users are verified one at a time. That would delay the clients that all reconnect after a
/// failover. Verifying a token is cheap on any node.
final class TokenCache: Sendable {
  private struct State {
    let credentials: ClientCredentials
    var authorization: String?
    var nextLogin: ContinuousClock.Instant
  }

  private let state = Mutex<State?>(nil)

  /// Returns the `Authorization` header value: the cached token for `credentials` if there is one,
  /// otherwise the credentials themselves.
  func authorization(for credentials: ClientCredentials?) -> String? {
    state.withLock { $0?.credentials == credentials ? $0?.authorization : nil }
      ?? credentials?.authorization
  }

  /// Records that a password-authenticated request succeeded. Returns whether the client should now
  /// exchange the password for a login token.
  func isLoginDue(with credentials: ClientCredentials, at now: ContinuousClock.Instant) -> Bool {
    state.withLock { state in
      guard let known = state, known.credentials == credentials else {
        state = State(credentials: credentials, nextLogin: now + Limits.firstLoginDelay)
        return false
      }
      guard now >= known.nextLogin else { return false }
      state?.nextLogin = now + Limits.loginRetry
      return true
    }
  }

  func store(_ token: String, for credentials: ClientCredentials, at now: ContinuousClock.Instant) {
    state.withLock { state in
      guard state?.credentials == credentials else { return }
      state?.authorization = ClientCredentials.token(token).authorization
      state?.nextLogin = now + Limits.tokenRenewal
    }
  }

  /// Forgets a token that a node rejected.
  func discard(_ authorization: String?) {
    state.withLock { if $0?.authorization == authorization { $0 = nil } }
  }
}
