internal import ClientProtocol
internal import Determinism
internal import NetworkTypes
internal import RaftTypes

/// Adjusts the nodes' reported health so that the planner compares like with like.
struct PlacementEvidence: Hashable, Sendable {
  private var definitions = SortedMap<IPAddress, ServiceAddress>()
  private var changedAt = SortedMap<IPAddress, LogIndex>()

  mutating func update(_ entries: [ServiceAddressEntry], index: LogIndex) {
    let current = SortedMap(entries.map { ($0.service.address, $0.service) })
    for (address, service) in current where definitions[address] ?? service != service {
      changedAt[address] = index
    }
    changedAt.removeAll { address, _ in current[address] == nil }
    definitions = current
  }

  /// Ignores a standby's good health under an earlier definition. A change that fails on every node
  /// would otherwise evict a holder that happens to report first.
  /// - Returns: whether any was ignored.
  func discardOutdated(in candidates: inout [PlacementCandidate], _ entries: [ServiceAddressEntry])
    -> Bool
  {
    var isWaiting = false
    for entry in entries {
      let address = entry.service.address
      guard let change = changedAt[address], let hold = entry.hold, !hold.isRecalled,
        candidates.contains(where: { $0.node == hold.node })
      else { continue }
      for (index, candidate) in candidates.enumerated() where candidate.node != hold.node {
        guard candidate.appliedIndex ?? change < change else { continue }
        candidates[index].health[address] = ServiceHealth(.unknown)
        isWaiting = true
      }
    }
    return isWaiting
  }

  /// If no node serves all of an address's ports, counts those that serve the most as healthy. One
  /// port without backends must not stop the others from failing over.
  func acceptPartialService(
    in candidates: inout [PlacementCandidate], _ entries: [ServiceAddressEntry]
  ) {
    for entry in entries where entry.service.options.balancers.count > 1 {
      let address = entry.service.address
      let eligible = candidates.filter { !$0.isDrained && entry.service.allows($0.node) }
        .compactMap { $0.health[address] }
      guard !eligible.contains(where: { $0.state == .healthy }),
        let most = eligible.map(\.servedPorts).max(), most > 0
      else { continue }
      for index in candidates.indices where candidates[index].health[address]?.servedPorts == most {
        candidates[index].health[address]?.state = .healthy
      }
    }
  }
}
