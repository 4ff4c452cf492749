package import ClientProtocol
package import Determinism
package import NetworkTypes
internal import RaftTypes

/// What this node knows about the addresses whose holders are elected on their segments.
package struct LocalElections: Hashable, Sendable {
  package private(set) var views = SortedMap<IPAddress, SegmentView>()
  /// How often this process has seen its host be a second holder of each address.
  package private(set) var overlaps = SortedMap<IPAddress, UInt64>()
  /// Empty unless some address has a roster.
  private var entries: [ServiceAddressEntry] = []
  private var excluded: [IPAddress] = []
  private var hasConstraints = false
  private var pendingVouch: ServiceAddressAction?

  mutating func update(_ all: [ServiceAddressEntry]) {
    entries = all.contains { $0.roster != nil } ? all : []
    hasConstraints = entries.contains { $0.service.policy == .pool || $0.service.apart != nil }
  }

  mutating func observe(_ view: SegmentView?, of address: IPAddress) {
    if let old = views[address], let overlap = view?.overlap, overlap != old.overlap {
      overlaps[address] = (overlaps[address] ?? 0) + 1
    }
    views[address] = view
  }

  /// - Parameter allowed: the assignments in the leader's response to a report sent at `time`.
  mutating func vouch(for allowed: SortedMap<UInt64, Bool>, at time: Instant) {
    var holders = SortedMap<IPAddress, NodeID>()
    for entry in entries where entry.isOnSegment {
      if let hold = entry.hold, allowed[hold.number] != nil {
        holders[entry.service.address] = hold.node
      }
    }
    pendingVouch = holders.keys.first.map {
      ServiceAddressAction(address: $0, action: .election(.vouch(holders, at: time)))
    }
  }

  /// Passes on the leader's word, and applies `pool` and `apart`, which otherwise only it enforces.
  mutating func takeActions(isHeld: (IPAddress) -> Bool) -> [ServiceAddressAction] {
    var actions = pendingVouch.take().map { [$0] } ?? []
    guard hasConstraints || !excluded.isEmpty else { return actions }
    let before = exchange(&excluded, with: [])
    var occupancy = AddressOccupancy()
    // Of two addresses that were taken at once, the later one is given up.
    func age(_ address: IPAddress) -> UInt64 { isHeld(address) ? views[address]?.token ?? 0 : .max }
    for entry in entries.sorted(by: { age($0.service.address) < age($1.service.address) }) {
      if entry.roster != nil, !occupancy.admits(entry.service, isIncluded: false) {
        excluded.append(entry.service.address)
      } else if isHeld(entry.service.address) {
        occupancy.add(entry.service)
      }
    }
    for address in before + excluded where before.contains(address) != excluded.contains(address) {
      actions.append(.init(address: address, action: .election(.admit(before.contains(address)))))
    }
    return actions
  }
}
