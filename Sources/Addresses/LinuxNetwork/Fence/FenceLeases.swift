import Determinism
import NetworkTypes

/// Which open fences share which lease in the kernel. Addresses that are renewed together share
/// one, so that the size of a renewal does not depend on their number.
struct FenceLeases {
  private struct Lease {
    var memberCount: Int
    /// The deadline that was requested, and the earlier time at which the kernel enforces it.
    var until: Instant
    var closesAt: Instant
    var renewal: PacketRenewal?
  }

  private let rules: FenceRules
  private var leaseByAddress: [IPAddress: Int] = [:]
  private var leases: [Int: Lease] = [:]
  private var lastLease = 0
  private var lastRenewal = 0

  init(_ rules: FenceRules) { self.rules = rules }

  func closingTime(of address: IPAddress) -> Instant? {
    leaseByAddress[address].flatMap { leases[$0]?.closesAt }
  }

  /// The lease that has exactly these addresses, and the rules that renew it by packet. Nil if
  /// `until` is earlier than its deadline, because a packet cannot shorten a lease.
  func renewal(of addresses: Set<IPAddress>, until: Instant) -> (lease: Int, PacketRenewal)? {
    guard let number = addresses.first.flatMap({ leaseByAddress[$0] }), let lease = leases[number],
      lease.memberCount == addresses.count, until >= lease.until,
      addresses.allSatisfy({ leaseByAddress[$0] == number })
    else { return nil }
    return lease.renewal.map { (number, $0) }
  }

  mutating func recordRenewal(of lease: Int, until: Instant, closingAt end: Instant) {
    leases[lease]?.until = until
    leases[lease]?.closesAt = end
  }

  /// Renews the largest lease that has no members besides `addresses`, or else creates one.
  /// - Parameter usesPackets: whether a lease that keeps its members gets a `PacketRenewal`. A new
  ///   one gets none, which would delay a failover and often be merged at once.
  /// - Returns: the lease, and the addresses that have yet to be assigned to it.
  mutating func renew(
    _ addresses: Set<IPAddress>, until: Instant, to deadlines: FenceDeadlines,
    closingAt end: Instant, usesPackets: Bool, in batch: inout NFTablesBatch
  ) -> (lease: Int, unassigned: [IPAddress]) {
    var groups = Dictionary(grouping: addresses) { leaseByAddress[$0] }
    let reusable = groups.filter { $0.key.flatMap { leases[$0] }?.memberCount == $0.value.count }
      .max { $0.value.count < $1.value.count }?.key
    if reusable == nil { lastLease += 1 }
    let number = reusable ?? lastLease
    let count = groups.removeValue(forKey: number)?.count ?? 0
    var lease = Lease(memberCount: count, until: until, closesAt: end)
    if usesPackets, groups.isEmpty {
      lastRenewal += 1
      lease.renewal = PacketRenewal(lastRenewal, timeout: deadlines.timeout)
    }
    rules.setLease(
      number, to: deadlines, renewal: lease.renewal, isNew: reusable == nil, in: &batch)
    replace(number, with: lease, in: &batch)
    return (number, Array(groups.values.joined()))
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
      rules.deleteLease(previous, in: &batch)
      replace(previous, with: nil, in: &batch)
    }
  }

  private mutating func replace(_ number: Int, with new: Lease?, in batch: inout NFTablesBatch) {
    let old = leases[number]?.renewal
    leases[number] = new
    guard old != nil || new?.renewal != nil else { return }
    rules.setRenewals(leases.values.compactMap(\.renewal), deleting: old, in: &batch)
  }
}
