package import Determinism

/// A statement about this host, with the time of its evidence.
package struct HostCondition: Hashable, Sendable {
  /// What the condition states.
  package enum Kind: UInt8, CaseIterable, Hashable, Sendable {
    /// The addresses can be added and fenced. While this is false, claims are rejected.
    case addressUsable = 1
    /// Clients' packets would reach the service, and replies would reach the clients. A holder
    /// keeps its addresses while this is false, because no other host may be better.
    case trafficPasses
    /// The unit can be started, and all of its processes can be tracked.
    case unitManageable
    /// No process of the unit exists outside a lease. False during a stop, or if a process outlives
    /// it.
    case unitContained
    /// The unit runs under the current lease. Unknown while it starts or restarts.
    case unitActive
  }

  package enum Status: UInt8, Hashable, Sendable {
    case isTrue = 1, isFalse, unknown
  }

  /// How often vipguard repeats a condition that has not changed.
  package static let reportInterval = TimeSpan.milliseconds(500)
  /// Evidence that is older than this makes a condition unknown.
  package static let validity = TimeSpan.seconds(3)

  package let kind: Kind
  package let status: Status
  /// The cause and the next step, for the operator. Usually empty if the condition is true.
  package let reason: String
  package let observedAt: Instant

  package init(_ kind: Kind, _ status: Status, _ reason: String = "", at observedAt: Instant) {
    (self.kind, self.status, self.reason, self.observedAt) = (kind, status, reason, observedAt)
  }
}
