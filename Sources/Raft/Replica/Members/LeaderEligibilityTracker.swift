internal import Determinism
internal import RaftCore
internal import RaftTypes

/// Tracks whether a node is fit to lead: it can hold the virtual IP, its disk is responsive, and
/// its certificate for clients is valid. An unfit leader transfers leadership to a fit node, if
/// there is one (pitfall 45).
struct LeaderEligibilityTracker: Sendable {
  /// When the current wait for a log sync began. Reset by every completed sync.
  private var syncPendingSince: Instant?
  private var newestWrite: UInt64 = 0
  /// When the pending hard state write began.
  var hardStatePendingSince: Instant?
  /// The reason that this host cannot hold the virtual IP, if any.
  var addressProblem: String? { hostProblem ?? pathProblem }
  private var hostProblem: String?
  /// Why this host cannot hold the virtual IP according to the members' network probes, if so.
  var pathProblem: String?
  var isCertificateInvalid = false
  /// Whether the periodic probe of the disk, which also reads, is overdue.
  var isProbeHung = false
  /// The node is unfit to lead until this time, because it failed to acquire the virtual IP for a
  /// possibly host-specific reason.
  private var unfitUntil = Instant(nanoseconds: 0)
  private var failures: UInt64 = 0
  private var failedIn = Term.zero
  /// The earliest time for another leadership transfer attempt.
  private(set) var backoffUntil = Instant(nanoseconds: 0)
  private var backoff: TimeSpan
  private var wasDrained = false
  private let stallTimeout: TimeSpan
  private let minBackoff: TimeSpan

  /// Sets the disk stall timeout to at least 2 s, because a busy disk occasionally needs a second
  /// to sync. During such a delay, the followers' acknowledgments are enough to commit entries. A
  /// shorter timeout would transfer leadership and move the virtual IP needlessly.
  init(_ settings: Settings) {
    stallTimeout = max(settings.minElectionTimeout, .seconds(2))
    minBackoff = settings.maxElectionTimeout * 2
    backoff = minBackoff
  }

  mutating func wrote(_ sequence: UInt64, at now: Instant) {
    newestWrite = sequence
    if syncPendingSince == nil { syncPendingSince = now }
  }

  mutating func synced(_ sequence: UInt64, at now: Instant) {
    syncPendingSince = sequence >= newestWrite ? nil : now
  }

  /// Records why this host cannot hold the virtual IP, or nil if the problem is resolved. Nil also
  /// clears the leadership penalty for earlier failures to acquire the address, because the
  /// resolved problem presumably caused those failures.
  mutating func setAddressProblem(_ addressProblem: String?) {
    hostProblem = addressProblem
    if addressProblem == nil { clearFailures() }
  }

  /// Records a failure to acquire the virtual IP, which makes this node unfit to lead for a penalty
  /// period. The period doubles with each Raft term that has such a failure, so leadership stops
  /// rotating even if no node can acquire the address.
  mutating func addressFailed(in term: Term, at now: Instant) {
    if term > failedIn || failures == 0 { failures += 1 }
    failedIn = max(term, failedIn)
    let span = Self.basePenalty * (1 << min(failures - 1, 6))
    unfitUntil = now + span
  }

  mutating func addressAcquired() {
    clearFailures()
    backoff = minBackoff
  }

  private mutating func clearFailures() {
    unfitUntil = Instant(nanoseconds: 0)
    failures = 0
  }

  /// How long a node is unfit to lead after its first failure to acquire the virtual IP. Doubles
  /// with further failures, up to about one hour.
  private static let basePenalty = TimeSpan.seconds(60)
  private static let backoffCap = TimeSpan.seconds(300)

  /// Records a transfer attempt. Attempts in quick succession back off exponentially.
  mutating func recordTransfer(at now: Instant, backingOff: Bool = true) {
    guard backingOff else {
      backoffUntil = now + minBackoff / 4
      return
    }
    if now > backoffUntil + backoff * 8 { backoff = minBackoff }
    backoffUntil = now + backoff
    backoff = min(backoff * 2, Self.backoffCap)
  }

  /// Ends the backoff when the node is undrained, so that the next drain takes effect at once.
  mutating func setDrained(_ isDrained: Bool) {
    if wasDrained, !isDrained { (backoff, backoffUntil) = (minBackoff, Instant(nanoseconds: 0)) }
    wasDrained = isDrained
  }

  func isStalled(at now: Instant) -> Bool {
    syncPendingSince.map { now >= $0 + stallTimeout } ?? false
  }

  /// Whether the disk has been unresponsive for so long that clients should use another node.
  func isHung(at now: Instant) -> Bool {
    let since = min(syncPendingSince ?? now, hardStatePendingSince ?? now)
    return isProbeHung || now >= since + Self.hangTimeout
  }

  static let hangTimeout = TimeSpan.seconds(5)

  /// Whether the node is fit, apart from its certificate.
  func isOperable(at now: Instant, diskIsFull: Bool) -> Bool {
    !diskIsFull && addressProblem == nil && now >= unfitUntil && !isStalled(at: now)
  }

  /// Describes why this node is unfit to lead, for the log message about the leadership transfer.
  func problem(at now: Instant, diskIsFull: Bool) -> String? {
    if diskIsFull { return "the disk is full" }
    if isStalled(at: now) {
      return "a disk sync has been pending for \(stallTimeout.milliseconds) ms"
    }
    if isHung(at: now) { return "the disk does not respond" }
    if isCertificateInvalid {
      return "the certificate for clients is invalid, or client access is closed"
    }
    return addressProblem ?? (now < unfitUntil ? "the virtual IP cannot be acquired" : nil)
  }

  /// When the pending sync will count as stalled.
  func nextDeadline(after now: Instant) -> Instant {
    guard let syncPendingSince, now < syncPendingSince + stallTimeout else { return .distantFuture }
    return syncPendingSince + stallTimeout
  }
}
