internal import BinaryCodec
public import ClientProtocol
internal import JSONText
internal import NIOCore

// The client does not retry a change to authentication, users or roles after a lost response,
// because a duplicate request could fail or undo a later change. It throws an error with outcome
// `unknown`, and the caller should read the current state before retrying.
extension KeyValueClient {
  /// Exchanges a password for a token, to use as `ClientCredentials.token`. The token expires after
  /// the nodes' `auth.lifetime`, twelve hours by default, or when the user's password changes.
  public func signIn(user: String, password: String) async throws(ClientError) -> String {
    try configuration.checkSecretsMayBeSent()
    return try await read(.login(user: user, password: password), JSONReplyParser.token).0
  }

  /// Whether authentication is enabled, and which user this client is.
  public func authenticationStatus() async throws(ClientError) -> AuthenticationStatus {
    try await authenticationDocument().0
  }

  /// Requires every later request to authenticate, including this client's.
  ///
  /// - Parameter rootPassword: creates the user `root` with this password. Ignored if `root`
  ///   exists, and required if it does not.
  public func enableAuthentication(rootPassword: String? = nil) async throws(ClientError) {
    if rootPassword != nil { try configuration.checkSecretsMayBeSent() }
    try await sendPassword(
      HTTPRequest(post: "/v1/auth/enable") { json in
        if let rootPassword { json.member("password", rootPassword) }
      })
  }

  /// Allows every request without credentials. Users and roles are kept.
  public func disableAuthentication() async throws(ClientError) {
    try await send(HTTPRequest(.post, "/v1/auth/disable"))
  }

  /// Invalidates the login tokens of `user`, or of all users. Ends the calls that were opened with
  /// a token or password, and the overlap of an old password.
  public func revokeTokens(ofUser user: String? = nil) async throws(ClientError) {
    let path = user.map(Self.path(user:)) ?? "/v1/auth"
    try await send(HTTPRequest(.post, path + "/revoke-tokens"))
  }

  /// Returns the authentication status together with the raw JSON response.
  package func authenticationDocument() async throws(ClientError) -> (AuthenticationStatus, [UInt8])
  {
    try await read(HTTPRequest(.get, "/v1/auth"), JSONReplyParser.authenticationStatus)
  }

  /// Whether a connection to the first endpoint, with its TLS handshake, succeeds.
  package func isReachable() async -> Bool {
    guard let endpoint = configuration.endpoints.first,
      let connection = try? await pool.acquire(endpoint, connectTimeout: configuration.deadline)
    else { return false }
    connection.close()
    return true
  }

  /// Queries the first endpoint for the reason why it has no leader. Returns nil if that node has a
  /// leader or does not respond.
  ///
  /// This uses the unauthenticated readiness route, because a restarted node cannot verify
  /// credentials until it has a leader.
  package func reasonForNoLeader() async -> String? {
    guard let endpoint = configuration.endpoints.first,
      let connection = try? await pool.acquire(endpoint, connectTimeout: configuration.deadline)
    else { return nil }
    defer { connection.close() }
    let reply = try? await connection.exchange(
      HTTPRequest(.get, "/readyz/leader?verbose"), timeout: TimeAmount(configuration.deadline))
    guard let reply, reply.status == 503 else { return nil }
    let line = String(decoding: reply.body.prefix(1000), as: UTF8.self).prefix { $0 != "\n" }
    return String(line.trimmingPrefix("[-] leader").trimmingPrefix(": "))
  }

  /// Whether the node requires authentication and is ready to serve.
  package func isReadyWithAuthEnabled() async -> Bool {
    do throws(ClientError) {
      _ = try await authenticationStatus()
      return false
    } catch {
      guard error.code == .unauthenticated else { return false }
    }
    var probe = HTTPRequest(.get, "/readyz")
    probe.acceptsTimeoutParameter = false
    return (try? await perform(probe, .read) { _ in }) != nil
  }
}

extension HTTPRequest {
  static func login(user: String, password: String) -> HTTPRequest {
    HTTPRequest(post: "/v1/login") { json in
      json.member("user", user)
      json.member("password", password)
    }
  }
}

/// Whether the cluster requires authentication.
public struct AuthenticationStatus: Hashable, Sendable {
  public let isEnabled: Bool
  /// The authenticated caller; nil if there is none.
  public let user: String?
}
