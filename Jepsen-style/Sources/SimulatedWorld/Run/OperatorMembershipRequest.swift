internal import Determinism
internal import Faults
internal import RaftTypes

/// An operator's membership change request, and the time until which it may still take effect.
struct OperatorMembershipRequest {
  /// The request timeout, in milliseconds.
  static let timeout: UInt32 = 5000
  // How long after its timeout a request may still take effect. A call forwarded to the leader
  // cannot be canceled, and a network stall can delay it this long.
  private static let stallAllowance: TimeSpan = .seconds(5)
  // The top bit distinguishes operator tags from client tags.
  private static let firstTag: UInt64 = 1 << 63

  /// The tag of operator requests other than membership changes.
  static let otherTag = UInt64.max

  let tag: UInt64
  /// The voter that the change would remove or demote.
  let removedVoter: NodeID?
  let requestedAt: Instant
  private(set) var until: Instant

  /// Creates a record of a requested change.
  /// - Parameter number: Forms the request's tag, so it must be unique within the run.
  init(_ change: MembershipChange, number: Int, at now: Instant) {
    tag = Self.firstTag + UInt64(number)
    requestedAt = now
    until = now + .milliseconds(UInt64(Self.timeout)) + Self.stallAllowance
    removedVoter =
      switch change {
      case .demote(let id), .remove(let id), .replace(let id, with: _): id
      case .add, .addLearner, .promote, .move: nil
      }
  }

  /// Records that the request was rejected and can no longer take effect.
  mutating func markRejected(at now: Instant) { until = now }

  /// Whether the tag belongs to an operator request, whose response the simulator handles itself.
  static func isOperatorTag(_ tag: UInt64) -> Bool { tag >= firstTag }
}
