internal import NIOCore
internal import Synchronization

/// Logs why new clients are rejected, at most once per `Limits.limitWarningInterval`.
final class ConnectionLimitWarning: Sendable {
  private let limit: Int
  private let warn: @Sendable (String) -> Void
  private let nextWarning = Mutex(NIODeadline.distantPast)

  init(limit: Int, _ warn: @escaping @Sendable (String) -> Void) {
    (self.limit, self.warn) = (limit, warn)
  }

  func limitReached(at now: NIODeadline) {
    let isDue = nextWarning.withLock { next in
      guard now >= next else { return false }
      next = now + Limits.limitWarningInterval
      return true
    }
    guard isDue else { return }
    let remedy =
      limit < Limits().connections
      ? "raise the open-file limit (ulimit -n, or LimitNOFILE in the systemd unit) or the "
        + "node's memory, and restart"
      : "make clients share connections, or spread them over the nodes' own addresses"
    warn(
      """
      at the connection limit of \(limit): rejecting new clients, except probes, a local kvctl \
      status and users with few connections; kvctl usage shows who has them; \(remedy)
      """)
  }
}
