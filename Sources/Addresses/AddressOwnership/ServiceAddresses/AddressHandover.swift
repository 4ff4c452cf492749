package import ClientProtocol
package import Determinism
internal import RaftTypes

/// Determines how long a stopping node waits for other nodes to take over its service addresses.
///
/// The leader stops renewing an assignment as soon as another node can take the address. If it
/// keeps renewing one, no node can, and waiting is pointless.
package struct AddressHandover: Hashable, Sendable {
  private let node: NodeID
  private let runID: UInt64
  private let times: ServiceAddressTiming
  /// This node's assignments, except pinned ones.
  private var remaining: [UInt64] = []
  private var hasUnit = false
  /// Since when every response of the leader has renewed all assignments in `remaining`.
  private var renewedSince: Instant?
  private var respondedAt: Instant

  init(node: NodeID, runID: UInt64, _ times: ServiceAddressTiming, respondedAt: Instant) {
    (self.node, self.runID, self.times, self.respondedAt) = (node, runID, times, respondedAt)
  }

  /// The longest wait for a handover. It allows for stopping the units, for a lease that must
  /// expire because its release fails, and for the leader's limit on concurrent moves.
  package static func timeout(for entries: [ServiceAddressEntry], _ times: ServiceAddressTiming)
    -> TimeSpan
  {
    (entries.map(\.stopTimeout).max() ?? .zero) + times.sublease * 2
      + times.interval * UInt64(entries.count / Limits.concurrentMoves)
  }

  /// Call this when the table or the leader changes, since either can lead to further moves.
  package mutating func update(_ entries: [ServiceAddressEntry]) {
    let own = entries.filter {
      $0.hold?.node == node && $0.hold?.runID == runID && $0.hold?.pin == nil
    }
    remaining = own.compactMap(\.hold?.number)
    hasUnit = own.contains { $0.service.options.unit != nil }
    forgetRenewals()
  }

  /// Call this while no leader moves addresses, since a renewal then says nothing about successors.
  package mutating func forgetRenewals() { renewedSince = nil }

  package mutating func handleResponse(_ allowed: [UInt64], leaderSince: Instant, at now: Instant) {
    respondedAt = now
    // A new leader moves no unit until all members have reported, or a sublease has passed.
    guard !hasUnit || now >= leaderSince + times.sublease else { return forgetRenewals() }
    renewedSince = remaining.allSatisfy(allowed.contains) ? renewedSince ?? now : nil
  }

  /// Without a response by this time, the leases have expired and there is nothing to hand over.
  package var deadline: Instant { respondedAt + times.sublease }

  package func isFinished(at now: Instant) -> Bool {
    remaining.isEmpty || now >= deadline
      || respondedAt >= (renewedSince ?? respondedAt) + times.reportTimeout
  }
}
