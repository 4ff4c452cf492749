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
  // A tag is the ID that matches a response to its request. Operator requests have the top bit set,
  // to distinguish them from client requests.
  private static let firstTag: UInt64 = 1 << 63

  /// The request ID (tag) shared by all operator requests other than membership changes.
  static let otherTag = UInt64.max

  let tag: UInt64
  /// The voter that the change would remove or demote.
  let removedVoter: NodeID?
  let requestedAt: Instant
  private(set) var until: Instant

  /// Creates a record of a requested membership change.
  /// - Parameter number: The number from which the request ID (`tag`) is derived. It must be unique
  ///   within the simulation.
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
