internal import ClientProtocol

/// A failure to parse a reply.
enum ReplyDecodingError: Error, Equatable, Sendable, CustomStringConvertible {
  /// The body is incomplete or is not the JSON document expected for the request.
  case malformed(String)

  var description: String {
    switch self {
    case .malformed(let cause): "invalid response: \(cause)"
    }
  }
}

/// The failure of one request attempt: the error for the caller, and the details that control the
/// retry.
struct RequestAttemptError: Error, Sendable {
  let error: ClientError
  /// The `Retry-After` delay requested by an overloaded server.
  let retryAfter: Duration?
  /// Whether `error` was parsed from a server's error response.
  let isFromServer: Bool

  /// Whether the node responded with 429, meaning that it is healthy but overloaded. The client
  /// should then retry the same endpoint later. This does not cover a node at its connection limit,
  /// which responds with 503 so that the client tries another node.
  let isOverload: Bool
  private(set) var isTLSRejection = false
  /// Whether the virtual IP is moving, so that the same endpoint will serve a retry.
  private(set) var isHandover = false

  init(_ failure: HTTPTransportError, at endpoint: Endpoint) {
    retryAfter = nil
    isOverload = false
    isFromServer = false
    switch failure {
    case .notSent(let reason, _):
      error = ClientError(
        .connectionLost, "\(reason); check that the cluster is running (kvctl status)",
        outcome: .notApplied, retryable: true, cause: failure.cause)
    case .tlsRejected(let reason):
      // A TLS rejection is retryable: each node has its own certificate, so the handshake may
      // succeed with another node.
      error = ClientError(
        .connectionLost, "TLS handshake with \(endpoint) failed: \(reason)", outcome: .notApplied,
        retryable: true, cause: failure.cause)
      isTLSRejection = true
    case .lost(let reason, _):
      error = ClientError(
        .connectionLost, "\(endpoint): \(reason), which interrupted the request",
        outcome: .unknown, retryable: true, cause: failure.cause)
    case .timedOut:
      error = ClientError(
        .timeout, "\(endpoint) did not reply in time",
        outcome: .unknown, retryable: true)
    case .replyTooLarge:
      error = ClientError(
        .tooLarge,
        "\(endpoint) sent more than \(Limits.replyBytes) bytes: request smaller pages",
        outcome: .unknown, retryable: false)
    }
  }

  /// Wraps an error that interrupted a streamed response after the stream had started successfully.
  init(streamError error: ClientError) {
    self.error = error
    retryAfter = nil
    isOverload = false
    isFromServer = true
  }

  /// Wraps a parse error in a success reply. The request was processed, but its result is unknown.
  init(_ replyError: ReplyDecodingError, at endpoint: Endpoint) {
    retryAfter = nil
    isOverload = false
    isFromServer = false
    switch replyError {
    case .malformed(let reason):
      error = ClientError(
        .internalError, "cannot parse the response from \(endpoint): \(reason)", outcome: .unknown,
        retryable: true)
    }
  }

  /// Creates the failure for a reply with an HTTP status of 300 or above.
  init(errorReply reply: HTTPReply, at endpoint: Endpoint, isEtcdAPI: Bool = false) {
    let document = ErrorReplyParser.read(reply.body)
    let byStatus = RequestAttemptError.fallbackError(status: reply.status, at: endpoint)
    let etcd =
      isEtcdAPI ? EtcdErrorReplyParser.read(reply.body, from: endpoint, byStatus: byStatus) : nil
    error = document ?? etcd ?? byStatus
    isFromServer = document != nil
    isOverload = reply.status == 429 && error.outcome == .notApplied
    isHandover = reply.status == 307 && document != nil
    // Honor `Retry-After` only for a 429. In a 503 the delay applies only to the responding node,
    // and another node may be able to serve the request sooner.
    retryAfter = reply.status == 429 ? reply.retryAfter.map { .seconds(min(max($0, 0), 60)) } : nil
  }

  /// Derives an error from the HTTP status alone, for a reply without an API error body. Such a
  /// reply may come from a proxy. The outcome is therefore `notApplied` only if the status implies
  /// that the request was rejected before being processed.
  private static func fallbackError(status: Int, at endpoint: Endpoint) -> ClientError {
    let message = "\(endpoint) responded with HTTP \(status) and no error body; is it a Quoin node?"
    switch status {
    case 429:
      return ClientError(.overloaded, message, outcome: .notApplied, retryable: true)
    case 404:
      // A 404 without an error body is not from a node, so it does not mean that the key is
      // missing.
      return ClientError(.internalError, message, outcome: .notApplied, retryable: true)
    case 405:
      return ClientError(.methodNotAllowed, message, outcome: .notApplied, retryable: false)
    case 413: return ClientError(.tooLarge, message, outcome: .notApplied, retryable: false)
    case 400..<500: return ClientError(.badRequest, message, outcome: .notApplied, retryable: false)
    default: return ClientError(.internalError, message, outcome: .unknown, retryable: true)
    }
  }
}
