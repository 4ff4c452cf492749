internal import ClientProtocol

/// Maps error codes to HTTP statuses. The status does not reliably show whether the request took
/// effect; clients must read `outcome` in the response body for that.
enum HTTPStatusMapping {
  static func status(of code: ClientError.Code) -> Int {
    switch code {
    case .badRequest, .futureRevision: 400
    case .unauthenticated: 401
    case .permissionDenied: 403
    case .notFound, .leaseNotFound: 404
    case .methodNotAllowed: 405
    case .transferFailed, .changeUnderWay, .leaseExists, .locked, .settled, .alreadyExists: 409
    // 410 Gone, because compacted history and expired sessions never come back.
    case .compacted, .sessionExpired: 410
    case .compareFailed, .lockLost: 412
    case .tooLarge: 413
    case .notANumber, .operationDiffers: 422
    case .overloaded: 429
    case .internalError: 500
    // 502 Bad Gateway, because this node lost its connection to the leader while forwarding the
    // request.
    case .connectionLost: 502
    case .notLeader, .noQuorum, .starting, .stopping, .transferring: 503
    case .timeout: 504
    case .diskFull, .memoryFull, .quotaExceeded: 507
    }
  }

  /// The `Retry-After` value in seconds. An election takes about one second.
  static func retryAfter(_ status: Int) -> Int? {
    status == 429 || status == 503 ? 1 : nil
  }
}
