package import Determinism
package import NetworkTypes

/// Checks the promise of an address that needs no quorum: one holder among the hosts that hear each
/// other, and a holder whenever a healthy candidate can reach the clients.
package struct ElectionObserver {
  private let hosts: [SimulatedHost]
  /// The last sample at which each address had at most one holder, or at least one.
  private var singleAt = SortedMap<IPAddress, Instant>()
  private var heldAt = SortedMap<IPAddress, Instant>()

  package init(_ hosts: [SimulatedHost]) { self.hosts = hosts }

  /// - Parameter mustBeHeld: whether some candidate is healthy and undisturbed.
  /// - Returns: the violation, if any.
  package mutating func sample(
    _ address: IPAddress, mustBeHeld: Bool, within gap: TimeSpan, at now: Instant
  ) -> String? {
    let holders = hosts.filter { $0.kernel.isOnSegment && $0.has(address) }
    // A guard that cannot act hears nobody, and only its fence, if it has one, ends its hold.
    let hearing = holders.filter { !$0.isGuardImpaired && $0.kernel.rulesTamperedAt == nil }
    if hearing.count < 2 || singleAt[address] == nil { singleAt[address] = now }
    if !holders.isEmpty || !mustBeHeld || heldAt[address] == nil { heldAt[address] = now }
    if now > (singleAt[address] ?? now) + Limits.electionOverlap {
      singleAt[address] = now
      let names = hearing.map(\.context.name).joined(separator: " and ")
      return "two holders that hear each other: \(address) on \(names)"
    }
    guard now > (heldAt[address] ?? now) + gap else { return nil }
    return "no holder beside a healthy candidate: \(address)"
  }
}

extension SimulatedHost {
  /// Whether the host has the address, but no client can reach it.
  package func isCutOff(with address: IPAddress) -> Bool { kernel.isCutOff && has(address) }

  package var isAtEase: Bool { isNodeRunning && !isGuardImpaired && kernel.isOnSegment }
}
