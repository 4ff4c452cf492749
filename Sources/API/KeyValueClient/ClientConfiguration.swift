package import ClientProtocol

/// The endpoints, timeouts and credentials of a client.
public struct ClientConfiguration: Sendable {
  /// The endpoints in order of preference: the virtual IP first, then the nodes. Never empty.
  public var endpoints: [Endpoint]
  /// How long one operation may take in all, retries included.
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
  /// Replaces `encryption`, and is called for each new connection.
  package var encryptionSource: (@Sendable () -> ClientEncryption)?
  /// Called with the cause when a watch or a wait has been failing for `deadline` and is still
  /// retrying, and with nil when it has recovered.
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

  /// Used when `credentials` is nil.
  package var defaultCredentials: DefaultCredentials?

  var effectiveCredentials: ClientCredentials? {
    credentials ?? (isExternalCluster ? nil : defaultCredentials?.current)
  }
  /// The `Authorization` header.
  var authorization: String? { effectiveCredentials?.authorization }
  /// Whether the endpoints belong to another system, which must not receive this process's
  /// password.
  var isExternalCluster = false

  /// Whether `error` rejects the default credentials, and different ones are available now.
  /// - Parameter used: `authorization` as it was before the request.
  func reloadsCredentials(after error: ClientError, used: String?) -> Bool {
    guard error.code == .unauthenticated, credentials == nil, !isExternalCluster else {
      return false
    }
    defaultCredentials?.reload()
    return authorization != used
  }
}
