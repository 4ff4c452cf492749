package import ClientProtocol

/// Why a request got no reply. The cases distinguish whether the server may have received it.
package enum HTTPTransportError: Error, Equatable, Sendable {
  /// No byte of the request was sent, so it is safe to retry elsewhere.
  case notSent(String, cause: ClientError.Cause? = nil)
  /// One side rejected the other's certificate, or the server does not use TLS. The server has not
  /// read the request, and the failure persists until an operator intervenes.
  case tlsRejected(String)
  /// The connection closed or delivered invalid HTTP after the request may have been sent. The
  /// outcome is unknown.
  case lost(String, cause: ClientError.Cause? = nil)
  /// No complete reply arrived in time. The request's outcome is unknown.
  case timedOut
  /// The reply exceeds `Limits.replyBytes`. The request's outcome is unknown.
  case replyTooLarge

  var cause: ClientError.Cause? {
    switch self {
    case .notSent(_, let cause), .lost(_, let cause): cause
    case .tlsRejected: .tlsRejected
    case .timedOut, .replyTooLarge: nil
    }
  }
}

extension HTTPTransportError: CustomStringConvertible {
  package var description: String {
    switch self {
    case .notSent(let text, _), .tlsRejected(let text), .lost(let text, _): text
    case .timedOut: "the request timed out"
    case .replyTooLarge: "the response is too large"
    }
  }
}
