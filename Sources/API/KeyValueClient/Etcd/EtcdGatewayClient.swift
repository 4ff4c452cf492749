package import BinaryCodec
package import ClientProtocol
internal import JSONText
internal import Synchronization

/// A client of etcd's JSON gateway, which Quoin serves too.
package struct EtcdGatewayClient: Sendable {
  /// A key read from etcd, with its value and metadata.
  package struct KeyValuePair: Sendable {
    package var key: Bytes = []
    package var value: Bytes = []
    /// The ID of the attached lease, or 0 if there is none.
    package var lease: UInt64 = 0
    /// The revision of the last write or, in a delete event, of the deletion.
    package var revision: UInt64 = 0
    package var createRevision: UInt64 = 0
    package var version: UInt64 = 0
  }

  /// One page of a range read.
  package struct KeyValuePage: Sendable {
    package var items: [KeyValuePair] = []
    /// The etcd cluster's current revision, which may be later than the revision at which the page
    /// was read.
    package var revision: UInt64 = 0
    package var more = false
  }

  /// A lease's granted TTL, and its keys if they were requested.
  package struct Lease: Sendable {
    package var seconds: UInt64 = 0
    package var keys: [Bytes] = []
  }

  private let client: KeyValueClient
  private let login: UserCredentials?

  /// The credentials and cached token of an etcd user.
  package final class UserCredentials: Sendable {
    fileprivate let body: [UInt8]
    fileprivate let token = Mutex<String?>(nil)

    package init(user: String, password: String) {
      var json = JSONWriter()
      json.beginObject()
      json.member("name", user)
      json.member("password", password)
      json.endObject()
      body = json.bytes
    }
  }

  package init(
    _ endpoint: Endpoint, deadline: Duration, encryption: ClientEncryption = .init(),
    login: UserCredentials? = nil
  ) {
    self.login = login
    var configuration = ClientConfiguration(endpoints: [endpoint], deadline: deadline)
    configuration.encryption = encryption
    configuration.isExternalCluster = true
    client = KeyValueClient(configuration)
  }

  /// Uses the endpoints, certificates and credentials of a Quoin client.
  package init(_ client: KeyValueClient) {
    self.client = client
    login = nil
  }

  /// Whether this client logs in, which the gateway requires if authentication is enabled.
  package var logsIn: Bool { login != nil }

  /// The endpoint that responded last, or else the first.
  package var endpoint: Endpoint {
    client.preferredEndpoint.current(at: .now) ?? client.configuration.endpoints[0]
  }

  /// Logs in to etcd, then caches and returns the new token. Returns nil if no credentials are
  /// configured.
  @discardableResult
  package func authenticate() async throws(ClientError) -> String? {
    guard let login else { return nil }
    let token = try await send("/v3/auth/authenticate", login.body, token: nil) {
      reply throws(ReplyDecodingError) in
      try JSONReplyParser.document(reply, JSONReplyParser.token)
    }
    login.token.withLock { $0 = token }
    return token
  }

  /// Reads up to `limit` keys from `start` up to `end`, as of `revision`.
  package func page(
    from start: Bytes, to end: Bytes? = nil, at revision: UInt64, limit: Int
  ) async throws(ClientError) -> KeyValuePage {
    let body = """
      {"key":"\(Self.base64(start))","range_end":"\(Self.base64(end ?? [0]))","limit":\(limit),\
      "revision":\(revision)}
      """
    return try await range(body)
  }

  /// Reads a key's value and metadata, by default the current ones. Returns nil if the key does not
  /// exist.
  package func item(_ key: Bytes, at revision: UInt64 = 0) async throws(ClientError)
    -> KeyValuePair?
  {
    try await range(#"{"key":"\#(Self.base64(key))","revision":\#(revision)}"#).items.first
  }

  /// Returns etcd's current revision, using a linearizable read.
  package func revision() async throws(ClientError) -> UInt64 {
    try await range(#"{"key":"AA=="}"#).revision
  }

  private func range(_ body: String) async throws(ClientError) -> KeyValuePage {
    let page = try await query("/v3/kv/range", body) { name, scanner, page throws(JSONError) in
      switch name {
      case "header": page.revision = try EtcdJSONParser.number(named: "revision", &scanner)
      case "more": page.more = try scanner.readBool()
      case "kvs":
        try scanner.beginArray()
        while try scanner.nextElement() { page.items.append(try EtcdJSONParser.item(&scanner)) }
      default: return false
      }
      return true
    } into: {
      KeyValuePage()
    }
    guard page.revision > 0, !page.more || !page.items.isEmpty else {
      throw incompleteResponseError("range")
    }
    return page
  }

  /// The IDs of all leases, including every lease that was granted before the call.
  package func leases() async throws(ClientError) -> [UInt64] {
    // An etcd member lists leases from its local state, which may lag. Do a linearizable read first
    // to make the member catch up.
    _ = try await revision()
    let (ids, hasHeader) = try await query(
      "/v3/kv/lease/leases", "{}", wait: Limits.etcdExtraTime
    ) {
      name, scanner, found throws(JSONError) in
      if name == "header" { found.1 = true }
      guard name == "leases" else { return false }
      try scanner.beginArray()
      while try scanner.nextElement() {
        found.0.append(try EtcdJSONParser.number(named: "ID", &scanner))
      }
      return true
    } into: {
      ([UInt64](), false)
    }
    guard hasHeader else { throw incompleteResponseError("lease list") }
    return ids
  }

  /// Returns nil if the lease does not exist.
  ///
  /// A lease whose TTL has run out counts as existing until etcd revokes it, because it still has
  /// its keys and a leader change would restart its TTL.
  package func lease(_ id: LeaseID, withKeys: Bool = false) async throws(ClientError) -> Lease? {
    let (lease, remaining) = try await query(
      "/v3/kv/lease/timetolive", #"{"ID":"\#(id.signed)","keys":\#(withKeys)}"#
    ) { name, scanner, found throws(JSONError) in
      switch name {
      case "grantedTTL": found.0.seconds = try EtcdJSONParser.number(&scanner)
      case "keys": found.0.keys = try JSONReplyParser.array(&scanner, of: EtcdJSONParser.bytes)
      case "TTL": found.1 = Int64(bitPattern: try EtcdJSONParser.number(&scanner))
      default: return false
      }
      return true
    } into: {
      (Lease(), Int64(0))
    }
    if lease.seconds > 0 { return lease }
    guard remaining == -1 else { throw incompleteResponseError("lease TTL") }
    return nil
  }

  /// Returns the error for a response that lacks a mandatory field. Since etcd omits empty fields,
  /// any unrelated JSON object would otherwise be mistaken for an empty result.
  private func incompleteResponseError(_ request: String) -> ClientError {
    ClientError(
      .internalError, "\(endpoint) sent an incomplete \(request) response; is it an etcd server?",
      outcome: .notApplied, retryable: false)
  }

  /// Watches all changes after `revision`. Fragmentation is enabled because otherwise etcd sends up
  /// to 1,000 revisions in one response, regardless of size.
  package func changes(after revision: UInt64) async throws(ClientError) -> EtcdWatchStream {
    let body = """
      {"create_request":{"key":"AA==","range_end":"AA==","start_revision":"\(revision + 1)",\
      "progress_notify":true,"fragment":true}}
      """
    // Get a fresh token first: for a watch, etcd reports an expired token inside the stream instead
    // of failing the request.
    let token = try await authenticate() ?? client.configuration.authorization
    // A read finds an endpoint that works.
    if client.configuration.endpoints.count > 1 { _ = try await self.revision() }
    let endpoint = endpoint
    do throws(RequestAttemptError) {
      let stream = try await HTTPLineStream.open(
        "/v3/watch", body: Array(body.utf8)[...], at: endpoint, on: client.group,
        connectTimeout: client.configuration.connectTimeout,
        timeout: client.configuration.isExternalCluster
          ? Limits.etcdIdleTimeout : Limits.ownEtcdIdleTimeout,
        encryption: client.encryption, authorization: token)
      return EtcdWatchStream(stream, endpoint)
    } catch {
      throw error.error
    }
  }

  /// Sends a read, and passes each member of the response to `read`.
  func query<Response>(
    _ path: String, _ body: String, wait: Duration = .zero,
    _ read: (String, inout JSONScanner, inout Response) throws(JSONError) -> Bool,
    into empty: () -> Response
  ) async throws(ClientError) -> Response {
    try await call(path, body, .read, wait: wait) { reply throws(ReplyDecodingError) in
      try JSONReplyParser.document(reply) { scanner throws(JSONError) in
        var response = empty()
        try JSONReplyParser.members(&scanner) { name, scanner throws(JSONError) in
          try read(name, &scanner, &response)
        }
        return response
      }
    }
  }

  /// Sends a write that is safe to repeat.
  func write(_ path: String, _ body: String) async throws(ClientError) {
    try await call(path, body, .write(ifUnknown: .sendAgain), wait: Limits.etcdExtraTime) { _ in }
  }

  func call<Response>(
    _ path: String, _ body: String, _ policy: RequestRetryPolicy, wait: Duration = .zero,
    _ decode: ([UInt8]) throws(ReplyDecodingError) -> Response
  ) async throws(ClientError) -> Response {
    let (body, token) = (Array(body.utf8), login?.token.withLock { $0 })
    do throws(ClientError) {
      return try await send(path, body, policy, token: token, wait: wait, decode)
    } catch {
      // The token may have expired or been invalidated by an etcd restart, so log in again and
      // retry once.
      guard login != nil, [.badRequest, .unauthenticated].contains(error.code) else { throw error }
      return try await send(path, body, policy, token: try await authenticate(), wait: wait, decode)
    }
  }

  private func send<Response>(
    _ path: String, _ body: [UInt8], _ policy: RequestRetryPolicy = .read, token: String?,
    wait: Duration = .zero, _ decode: ([UInt8]) throws(ReplyDecodingError) -> Response
  ) async throws(ClientError) -> Response {
    var request = HTTPRequest(.post, path, body: body[...])
    // Send the bare token, because etcd 3.4 does not accept a `Bearer` prefix.
    if let token { request.headers = [("Authorization", token)] }
    request.acceptsTimeoutParameter = false
    request.wait = wait
    return try await client.perform(request, policy) { reply throws(ReplyDecodingError) in
      try decode(reply.body)
    }
  }

  static func base64(_ bytes: Bytes) -> String {
    String(decoding: Base64.encoded(bytes), as: UTF8.self)
  }
}

extension LeaseID {
  /// etcd's lease IDs are signed.
  var signed: Int64 { Int64(bitPattern: number) }
}
