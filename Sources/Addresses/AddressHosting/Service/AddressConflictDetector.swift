internal import Determinism
internal import NetworkTypes

/// Keeps this node from claiming an address that another host may be using (RFC 5227).
///
/// If the address is new or has had a conflict, probes must go unanswered for several seconds
/// first. An address that a member already holds skips this wait, so that failover is not delayed.
struct AddressConflictDetector: Sendable {
  enum State: Equatable {
    case clear
    /// No member is known to have held the address, and the first probes have not finished.
    case probing
    case conflict(HardwareAddress)
  }

  private(set) var state = State.probing
  /// When to probe, or, if another member has the address, to consider the conflict resolved.
  private(set) var nextDeadline = Instant(nanoseconds: 0)
  private var isAssignedElsewhere = false
  private var conflicts: UInt64 = 0

  mutating func update(isAssigned: Bool, elsewhere: Bool, at now: Instant) {
    defer { isAssignedElsewhere = elsewhere }
    if isAssigned, state == .probing { return clear() }
    // Wait 2 s: if the conflict is real, a member that holds the address gives it up by then.
    if elsewhere != isAssignedElsewhere, state != .clear { nextDeadline = now + .seconds(2) }
  }

  /// - Returns: whether to start probing now.
  mutating func takeDueProbe(at now: Instant) -> Bool {
    guard now >= nextDeadline else { return false }
    nextDeadline = .distantFuture
    if isAssignedElsewhere { clear() }
    return state != .clear
  }

  /// Repeats probes that ended without a result.
  mutating func interrupt(at now: Instant) {
    if state != .clear, nextDeadline == .distantFuture { nextDeadline = now }
  }

  /// - Parameter host: the host that answered the probes, if any.
  mutating func detected(_ host: HardwareAddress?, at now: Instant) {
    guard state != .clear, !isAssignedElsewhere else { return }
    if let host { recordConflict(host, at: now) } else { clear() }
  }

  mutating func recordConflict(_ host: HardwareAddress, at now: Instant) {
    // 60 s is RATE_LIMIT_INTERVAL in RFC 5227.
    nextDeadline = now + min(.seconds(5 << min(conflicts, 4)), .seconds(60))
    conflicts += 1
    state = .conflict(host)
  }

  mutating func clear() { (state, conflicts, nextDeadline) = (.clear, 0, .distantFuture) }
}
