package import ClientProtocol

/// The endpoints, timeouts and credentials of a client.
public struct ClientConfiguration: Sendable {
  /// The endpoints in order of preference: the virtual IP first, then the nodes. Never empty.
  public var endpoints: [Endpoint]
  /// The maximum total time for one operation, including retries.
  public var deadline: Duration
  /// The connect timeout of one attempt. It is short because a live node on a local network accepts
  /// within a round trip, and an unreachable one must not use up the deadline.
  public var connectTimeout: Duration
  /// How long one attempt may wait for its reply before another endpoint is tried.
  public var replyTimeout: Duration
  public var backoff: Backoff
  /// The trusted CA and the client certificate for `https://` endpoints.
  public var encryption = ClientEncryption()
  /// If nil, the process-wide default credentials are used, or none if there is no default.
  public var credentials: ClientCredentials?
  /// Supplies the TLS settings for each new connection, so that renewed certificates take effect.
  /// If set, it overrides `encryption`.
  package var encryptionSource: (@Sendable () -> ClientEncryption)?
  /// Called with the underlying error when a watch or a blocking request has been failing for
  /// longer than `deadline` and is still retrying. Called again with nil when it recovers.
  package var onOutage: (@Sendable (ClientError?) -> Void)?

  /// - Precondition: `endpoints` is not empty.
  public init(
    endpoints: [Endpoint] = Endpoint.localCluster, deadline: Duration = .seconds(5),
    connectTimeout: Duration = .milliseconds(500), replyTimeout: Duration = .seconds(2),
    backoff: Backoff = Backoff(), credentials: ClientCredentials? = nil
  ) {
    precondition(!endpoints.isEmpty, "ClientConfiguration: no endpoints")
    self.endpoints = endpoints
    self.deadline = deadline
    self.connectTimeout = connectTimeout
    self.replyTimeout = replyTimeout
    self.backoff = backoff
    self.credentials = credentials
  }

  /// Shared fallback credentials, used when `credentials` is nil.
  package var defaultCredentials: DefaultCredentials?

  /// Whether passwords and tokens need TLS, except on loopback.
  package var keepsSecretsOnLoopback = false

  func maySendSecrets(to endpoint: Endpoint) -> Bool {
    !keepsSecretsOnLoopback || endpoint.isSecure || endpoint.isLocal
  }

  /// Throws unless passwords and tokens may be sent to every endpoint.
  package func checkSecretsMayBeSent() throws(ClientError) {
    guard let endpoint = endpoints.first(where: { !maySendSecrets(to: $0) }) else { return }
    throw .badRequest(
      "no password or token was sent to \(endpoint), because it would cross the network in "
        + "plaintext; use https://\(endpoint) with its CA, or write http://\(endpoint) if the "
        + "cluster has no TLS")
  }

  package var effectiveCredentials: ClientCredentials? {
    guard endpoints.allSatisfy(maySendSecrets) else { return nil }
    return credentials ?? (isExternalCluster ? nil : defaultCredentials?.current)
  }
  /// The `Authorization` header value for the effective credentials, or nil if there are none.
  var authorization: String? { effectiveCredentials?.authorization }
  /// Whether the endpoints belong to another system, such as an etcd cluster being imported. If so,
  /// the default credentials are never sent.
  var isExternalCluster = false
  /// How long after sending an idempotency key the client relies on the cluster to know it.
  var idempotencyKeyLifetime = Limits.idempotencyKeyLifetime

  /// Reloads the default credentials if `error` says that they were rejected. Returns true if they
  /// changed, so that a retry may succeed.
  /// - Parameter used: the `Authorization` header value of the failed request.
  func reloadsCredentials(after error: ClientError, used: String?) -> Bool {
    guard error.code == .unauthenticated, credentials == nil, !isExternalCluster else {
      return false
    }
    defaultCredentials?.reload()
    return authorization != used
  }
}
