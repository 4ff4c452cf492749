internal import Determinism
internal import GuardProtocol

/// What vipguard or a unit's supervisor has reported about a pin. Only this kvnode requests pins,
/// so a confirmed absence stays valid after the channel closes.
struct PinEvidence: Sendable {
  private(set) var isKnown = false
  /// The pin that the open channel has reported.
  private(set) var record: PinRecord?
  /// True from a request or a report until the other side confirms that there is no pin.
  private(set) var isPossible = false
  /// Whether the host has pinned the address for another cluster.
  private(set) var isForeign = false
  private(set) var rejection: String?
  private(set) var retryAt = Instant(nanoseconds: 0)
  private(set) var replyDeadline = Instant.distantFuture

  var isAbsent: Bool { isKnown && !isPossible }
  var isAwaitingReply: Bool { replyDeadline != .distantFuture }

  func confirms(_ pin: GuardPin) -> Bool {
    record?.pin == pin && rejection == nil && !isAwaitingReply
  }

  /// Returns whether a request may be sent. There is one at a time, so that replies match.
  mutating func beginRequest(at now: Instant) -> Bool {
    guard !isAwaitingReply, now >= retryAt else { return false }
    (isPossible, replyDeadline) = (true, now + HostCondition.validity)
    return true
  }

  mutating func recordReply(_ found: PinRecord?, rejection: String?, at now: Instant) {
    self = PinEvidence(isKnown: true, record: found, isPossible: found != nil, rejection: rejection)
    if rejection != nil { retryAt = now + Limits.pinRetry }
  }

  mutating func recordForeign() { self = PinEvidence(isKnown: true, isForeign: true) }

  mutating func recordClose() {
    self = PinEvidence(isKnown: isAbsent, isPossible: isPossible, isForeign: isForeign)
  }
}
