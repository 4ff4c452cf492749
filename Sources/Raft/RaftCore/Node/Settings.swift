public import Determinism

/// Raft timeouts and limits, validated together.
public struct Settings: Hashable, Sendable {
  /// The heartbeat interval.
  public let heartbeat: TimeSpan
  /// The minimum election timeout (E). A voter also rejects votes for this long after leader
  /// contact (§4.2.3, §9.6).
  public let minElectionTimeout: TimeSpan
  /// The maximum election timeout. Timeouts are drawn from `minElectionTimeout ..<
  /// maxElectionTimeout` (§5.2).
  public let maxElectionTimeout: TimeSpan
  public let limits: Limits
  /// Whether lease-based reads are enabled (Raft dissertation, §6.4.1). After each heartbeat,
  /// followers then withhold their votes until an election timeout has passed, so the leader can
  /// serve reads locally during that time. Followers also wait out that timeout when the leader's
  /// connection closes, instead of starting an election at once.
  public private(set) var leaseReads = false

  /// An invalid combination of timeouts.
  public enum ValidationError: Error, Hashable, Sendable {
    /// The heartbeat interval exceeds a third of the minimum election timeout, so a single lost
    /// message could cause an election.
    case heartbeatTooSlow(heartbeat: TimeSpan, minElectionTimeout: TimeSpan)
    /// The maximum election timeout is less than 4/3 of the minimum, which makes split votes
    /// likely.
    case electionRangeTooNarrow(least: TimeSpan, most: TimeSpan)
    /// The heartbeat interval is less than 1 ms.
    case heartbeatTooFast
  }

  public init(
    heartbeat: TimeSpan, minElectionTimeout: TimeSpan, maxElectionTimeout: TimeSpan,
    limits: Limits = Limits()
  ) throws(ValidationError) {
    guard heartbeat >= .milliseconds(1) else { throw .heartbeatTooFast }
    guard heartbeat * 3 <= minElectionTimeout else {
      throw .heartbeatTooSlow(heartbeat: heartbeat, minElectionTimeout: minElectionTimeout)
    }
    guard minElectionTimeout * 4 <= maxElectionTimeout * 3 else {
      throw .electionRangeTooNarrow(least: minElectionTimeout, most: maxElectionTimeout)
    }
    self.init(checked: heartbeat, minElectionTimeout, maxElectionTimeout, limits)
  }

  private init(
    checked heartbeat: TimeSpan, _ minTimeout: TimeSpan, _ maxTimeout: TimeSpan, _ limits: Limits
  ) {
    self.heartbeat = heartbeat
    self.minElectionTimeout = minTimeout
    self.maxElectionTimeout = maxTimeout
    self.limits = limits
  }

  /// For a single data center: 50 ms heartbeat, 300 to 600 ms election timeout.
  public static let lan = Settings(
    checked: .milliseconds(50), .milliseconds(300), .milliseconds(600), Limits())
  /// For a single, lightly loaded switch: 10 ms heartbeat, 80 to 160 ms election timeout.
  public static let lanFast = Settings(
    checked: .milliseconds(10), .milliseconds(80), .milliseconds(160), Limits())
  /// For multiple regions: 250 ms heartbeat, 2 to 4 s election timeout.
  public static let wan = Settings(
    checked: .milliseconds(250), .seconds(2), .seconds(4), Limits())

  /// Returns a copy with different limits.
  public func with(_ limits: Limits) -> Settings {
    var changed = Settings(checked: heartbeat, minElectionTimeout, maxElectionTimeout, limits)
    changed.leaseReads = leaseReads
    return changed
  }

  /// Returns a copy with lease reads enabled or disabled. They are disabled by default.
  public func with(leaseReads: Bool) -> Settings {
    var changed = self
    changed.leaseReads = leaseReads
    return changed
  }
}
