internal import Determinism

/// Tracks why the leader cannot acquire the virtual IP, and rate-limits the log messages about it.
struct VIPFailureTracker: Sendable {
  /// The latest failure reason since the virtual IP was last held.
  private(set) var reason: String?
  private var since: Instant?
  private var lastLogged: (reason: String, at: Instant)?

  /// How long a failure to acquire the virtual IP must last before it is reported. Shorter ones are
  /// normal: a handover takes milliseconds, and a failed holder's lease expires within seconds.
  private static let timeout = TimeSpan.seconds(3)
  /// How often a persistent failure is logged again.
  private static let reminderInterval = TimeSpan.seconds(60)

  mutating func recordFailure(_ reason: String, at now: Instant) {
    self.reason = reason
    if since == nil { since = now }
  }

  /// Called when this node acquires the virtual IP or stops being leader.
  mutating func reset() { self = VIPFailureTracker() }

  /// The failure reason, if the failure has lasted longer than `timeout`.
  func persistentReason(at now: Instant) -> String? {
    since.map { now >= $0 + Self.timeout } == true ? reason : nil
  }

  /// Returns the reason that the virtual IP cannot be acquired, if that reason has not been logged
  /// yet or is due to be logged again.
  mutating func reasonToLog(at now: Instant) -> String? {
    guard let reason = persistentReason(at: now) else { return nil }
    if let lastLogged, lastLogged.reason == reason, now < lastLogged.at + Self.reminderInterval {
      return nil
    }
    lastLogged = (reason, now)
    return reason
  }
}
