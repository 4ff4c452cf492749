import Determinism
import NetworkTypes

/// Which open fences share which lease in the kernel. Addresses that are renewed together share
/// one, so that the size of a renewal does not depend on their number.
struct FenceLeases {
  private let rules: FenceRules
  private var leaseByAddress: [IPAddress: Int] = [:]
  private var leases: [Int: (memberCount: Int, closesAt: Instant)] = [:]
  private var lastLease = 0

  init(_ rules: FenceRules) { self.rules = rules }

  func closingTime(of address: IPAddress) -> Instant? {
    leaseByAddress[address].flatMap { leases[$0]?.closesAt }
  }

  /// Renews the largest lease that has no members besides `addresses`, or else creates one.
  /// - Returns: the lease, and the addresses that have yet to be assigned to it.
  mutating func renew(
    _ addresses: Set<IPAddress>, to deadlines: FenceDeadlines, closingAt end: Instant,
    in batch: inout NFTablesBatch
  ) -> (lease: Int, unassigned: [IPAddress]) {
    var groups = Dictionary(grouping: addresses) { leaseByAddress[$0] }
    let reusable = groups.filter { $0.key.flatMap { leases[$0] }?.memberCount == $0.value.count }
      .max { $0.value.count < $1.value.count }?.key
    if reusable == nil { lastLease += 1 }
    let lease = reusable ?? lastLease
    rules.setLease(lease, to: deadlines, isNew: reusable == nil, in: &batch)
    leases[lease] = (groups.removeValue(forKey: lease)?.count ?? 0, end)
    return (lease, Array(groups.values.joined()))
  }

  /// Moves the address to a lease, or closes its fence if `lease` is nil.
  mutating func assign(_ address: IPAddress, to lease: Int?, in batch: inout NFTablesBatch) {
    let previous = leaseByAddress[address]
    guard previous != lease else { return }
    rules.assign(address, to: lease, hadLease: previous != nil, in: &batch)
    leaseByAddress[address] = lease
    if let lease { leases[lease]?.memberCount += 1 }
    guard let previous else { return }
    leases[previous]?.memberCount -= 1
    if leases[previous]?.memberCount == 0 {
      leases[previous] = nil
      rules.deleteLease(previous, in: &batch)
    }
  }
}
