internal import ClientProtocol

/// Tracks consecutive failures of one operation. Watches and lock waits have no deadline, so this
/// reports a long outage and decides when retrying is futile.
struct OutageTracker: Sendable {
  private let deadline: Duration
  private let report: (@Sendable (ClientError?) -> Void)?
  private var start: ContinuousClock.Instant?
  private var tlsRejection: (first: ContinuousClock.Instant, latest: RequestAttemptError)?
  /// The most recent server response, if that response reported that the whole cluster is
  /// unavailable; otherwise nil.
  private var clusterFailure: RequestAttemptError?
  private var isReported = false

  init(_ configuration: ClientConfiguration) {
    deadline = configuration.deadline
    report = configuration.onOutage
  }

  /// Records a failure.
  /// - Returns: whether to give up, because TLS handshakes have been rejected for too long.
  mutating func record(_ failure: RequestAttemptError, at now: ContinuousClock.Instant) -> Bool {
    let start = start ?? now
    self.start = start
    if failure.isTLSRejection {
      let first = tlsRejection?.first ?? now
      tlsRejection = (first, failure)
      if now - first >= deadline * Limits.tlsRejectionDeadlineMultiple { return true }
    } else if failure.isFromServer {
      // A server response proves that at least one node accepts this client's TLS settings, so
      // forget earlier TLS rejections.
      tlsRejection = nil
      let concernsCluster = failure.error.code == .noQuorum || failure.error.isSuperseded
      clusterFailure = concernsCluster ? failure : nil
    }
    if !isReported, now - start >= deadline {
      isReported = true
      report?(cause(of: failure).error)
    }
    return false
  }

  /// Returns the most informative failure. An earlier TLS rejection or lost quorum takes precedence
  /// over an unreachable endpoint.
  func cause(of failure: RequestAttemptError) -> RequestAttemptError {
    if let tlsRejection { return tlsRejection.latest }
    let isUnreachable = !failure.isFromServer && failure.error.code == .connectionLost
    guard isUnreachable, failure.error.outcome == .notApplied else { return failure }
    return clusterFailure ?? failure
  }

  /// Records that the operation has recovered.
  mutating func end() {
    if isReported { report?(nil) }
    (start, tlsRejection, clusterFailure, isReported) = (nil, nil, nil, false)
  }
}
