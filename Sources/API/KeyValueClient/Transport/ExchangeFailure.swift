package import ClientProtocol

/// Why a request has no reply. The distinction that matters: could the server have seen it?
package enum ExchangeFailure: Error, Equatable, Sendable {
  /// No byte of the request left this process: send it elsewhere.
  case notSent(String, cause: ClientError.Cause? = nil)
  /// One side did not accept the other's certificate, or the server does not speak TLS. It has not
  /// read the request, and will answer the same until an operator steps in.
  case tlsRejected(String)
  /// The connection ended, or sent bytes that are no HTTP, after the request may have left: its
  /// effect is unknown.
  case lost(String, cause: ClientError.Cause? = nil)
  /// No whole reply in time; its effect is unknown.
  case timedOut
  /// The reply is longer than `Limits.replyBytes`; its effect is unknown.
  case replyTooLarge

  var cause: ClientError.Cause? {
    switch self {
    case .notSent(_, let cause), .lost(_, let cause): cause
    case .tlsRejected: .tlsRejected
    case .timedOut, .replyTooLarge: nil
    }
  }
}

extension ExchangeFailure: CustomStringConvertible {
  package var description: String {
    switch self {
    case .notSent(let text, _), .tlsRejected(let text), .lost(let text, _): text
    case .timedOut: "the request timed out"
    case .replyTooLarge: "the response is too large"
    }
  }
}
