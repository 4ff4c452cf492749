internal import ClientProtocol

/// Tracks whether an attempt to acquire a lock may have been granted without the client knowing.
struct UnresolvedLockAttempts {
  private let keyLifetime: Duration
  /// The first attempt whose outcome is still unknown.
  private var first: (key: String?, sent: ContinuousClock.Instant)?

  init(keyLifetime: Duration) { self.keyLifetime = keyLifetime }

  var mayBeGranted: Bool { first != nil }

  /// Records a failed attempt. An earlier unknown outcome is resolved only by a retry with the same
  /// idempotency key, sent while the cluster still retains that key.
  mutating func record(_ error: ClientError, key: String?, sent: ContinuousClock.Instant) {
    if error.outcome == .unknown {
      first = first ?? (key, sent)
    } else if let first, key != nil, first.key == key, sent - first.sent < keyLifetime,
      error.code == .locked || error.code == .leaseNotFound
    {
      self.first = nil
    }
  }
}
