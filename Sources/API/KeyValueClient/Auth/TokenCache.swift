internal import Synchronization

/// The token that a client sends in place of its password.
///
/// A node that has not seen a password recently needs 0.2 s of CPU time to verify it, for each user
/// in turn, and after a failover all clients arrive together. Any node verifies a token at once.
final class TokenCache: Sendable {
  private struct State {
    let credentials: ClientCredentials
    var authorization: String?
    var nextLogin: ContinuousClock.Instant
  }

  private let state = Mutex<State?>(nil)

  /// The `Authorization` header for `credentials`.
  func authorization(for credentials: ClientCredentials?) -> String? {
    state.withLock { $0?.credentials == credentials ? $0?.authorization : nil }
      ?? credentials?.authorization
  }

  /// Records that a request with a password succeeded, and returns whether to log in now.
  func isLoginDue(with credentials: ClientCredentials, at now: ContinuousClock.Instant) -> Bool {
    state.withLock { state in
      guard let known = state, known.credentials == credentials else {
        state = State(credentials: credentials, nextLogin: now + Limits.firstLogin)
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
