package import ClientProtocol

/// Where a client connects and how long it tries.
public struct ClientConfiguration: Sendable {
  /// In order of preference: the virtual address first, then the nodes. Never empty.
  public var endpoints: [Endpoint]
  /// How long one operation may take in all, retries included.
  public var deadline: Duration
  /// How long one attempt may take to connect. A live node on a local network accepts within a
  /// round trip; a missing one must not eat the deadline.
  public var connectTimeout: Duration
  /// How long one attempt may wait for its reply before another endpoint is asked.
  public var replyTimeout: Duration
  public var backoff: Backoff
  /// Whom to trust at endpoints of `https://`, and who this client is there.
  public var encryption = ClientEncryption()
  /// Nil: nobody, or whoever the process stands for.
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
    credentials ?? (isForeign ? nil : defaultCredentials?.current)
  }
  /// The `Authorization` header.
  var authorization: String? { effectiveCredentials?.authorization }
  /// The endpoints are another system's, which must not learn this process's password.
  var isForeign = false

  /// Whether `error` rejects the default credentials, and different ones are available now.
  /// - Parameter used: `authorization` as it was before the request.
  func reloadsCredentials(after error: ClientError, used: String?) -> Bool {
    guard error.code == .unauthenticated, credentials == nil, !isForeign else { return false }
    defaultCredentials?.reload()
    return authorization != used
  }
}
