internal import ClientProtocol

/// Tracks consecutive failures of one operation. Watches and lock waits have no deadline, so this
/// reports a long outage and decides when retrying is futile.
struct OutageTracker: Sendable {
  private let deadline: Duration
  private let report: (@Sendable (ClientError?) -> Void)?
  private var start: ContinuousClock.Instant?
  private var rejection: (first: ContinuousClock.Instant, latest: AttemptFailure)?
  /// The latest response from any node, if it reported that the whole cluster is unavailable.
  private var clusterFailure: AttemptFailure?
  private var isReported = false

  init(_ configuration: ClientConfiguration) {
    deadline = configuration.deadline
    report = configuration.onOutage
  }

  /// Records a failure.
  /// - Returns: whether to give up, because TLS handshakes have been rejected for too long.
  mutating func record(_ failure: AttemptFailure, at now: ContinuousClock.Instant) -> Bool {
    let start = start ?? now
    self.start = start
    if failure.isTLSRejection {
      let first = rejection?.first ?? now
      rejection = (first, failure)
      if now - first >= deadline * Limits.rejectedDeadlines { return true }
    } else if failure.isFromServer {
      // Some node accepts this client, and may serve it soon.
      rejection = nil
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
  func cause(of failure: AttemptFailure) -> AttemptFailure {
    if let rejection { return rejection.latest }
    let isUnreachable = !failure.isFromServer && failure.error.code == .connectionLost
    guard isUnreachable, failure.error.outcome == .notApplied else { return failure }
    return clusterFailure ?? failure
  }

  /// Records that the operation has recovered.
  mutating func end() {
    if isReported { report?(nil) }
    (start, rejection, clusterFailure, isReported) = (nil, nil, nil, false)
  }
}
