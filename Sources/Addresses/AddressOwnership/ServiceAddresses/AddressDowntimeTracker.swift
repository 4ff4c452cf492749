internal import ClientProtocol
internal import Determinism
internal import NetworkTypes
internal import RaftTypes

/// Estimates, for the history, how long each address has been without service. It covers one term
/// of a leader.
struct AddressDowntimeTracker: Hashable, Sendable {
  /// An assignment whose lease has expired although its holder may be running.
  private struct Lapse: Hashable, Sendable {
    let assignment: UInt64
    let time: Instant
  }

  /// The last evidence that a holder served each address.
  var servedAt = SortedMap<IPAddress, Instant>()
  /// Nil until the leader has looked at the assignments that it inherited.
  private var lapses: SortedMap<IPAddress, Lapse>?

  mutating func retain(where isDefined: (IPAddress) -> Bool) {
    servedAt.removeAll { address, _ in !isDefined(address) }
    lapses?.removeAll { address, _ in !isDefined(address) }
  }

  /// Notes that a lease was renewed only after it had expired, as when the leader was frozen.
  mutating func recordLapse(of assignment: UInt64, _ address: IPAddress, at time: Instant) {
    if lapses?[address] == nil { lapses?[address] = Lapse(assignment: assignment, time: time) }
  }

  /// Returns a record for each address that its holder serves again after a loss of quorum. The
  /// holder keeps its assignment, so nothing else would show the outage.
  /// - Parameter leaseEnd: when the last leases of earlier leaders expired, if before the election.
  /// - Parameter isPinned: whether a host has served the address without a lease, since a time
  ///   that the leader cannot know.
  mutating func resumptions(
    _ entries: [ServiceAddressEntry], leaseEnd: Instant?, isPinned: (IPAddress) -> Bool
  ) -> [ServiceAddressOperation] {
    var pending =
      lapses
      ?? SortedMap(
        entries.compactMap { entry in
          guard let leaseEnd, let hold = entry.hold, hold.pin == nil else { return nil }
          return (entry.service.address, Lapse(assignment: hold.number, time: leaseEnd))
        })
    pending.removeAll { address, _ in isPinned(address) }
    defer { lapses = pending }
    return entries.compactMap { entry in
      let address = entry.service.address
      guard let served = servedAt[address], let lapse = pending[address], served > lapse.time else {
        return nil
      }
      pending[address] = nil
      guard let number = entry.hold?.number, number == lapse.assignment || entry.isOnSegment
      else { return nil }
      return .resume(address, number, downtime: served.since(lapse.time))
    }
  }

  /// The time without service before a new assignment, or nil if there is no evidence.
  /// - Parameter holderRunID: from the latest report of the current holder's node.
  mutating func downtime(
    of entry: ServiceAddressEntry, holderRunID: UInt64?, previousLeader: LeaderContact?,
    at now: Instant
  ) -> TimeSpan? {
    let address = entry.service.address
    if servedAt[address] == nil, let contact = previousLeader, let hold = entry.hold,
      hold.node == contact.node, !hold.isRevoked, holderRunID != hold.runID
    {
      servedAt[address] = contact.at
      lapses?[address] = nil
    }
    return (servedAt[address] ?? lapses?[address]?.time).map(now.since)
  }
}
