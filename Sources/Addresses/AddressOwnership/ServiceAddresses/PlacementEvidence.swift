internal import ClientProtocol
internal import Determinism
internal import NetworkTypes
internal import RaftTypes

/// Adjusts the nodes' reported health before placement, so that no address moves merely because one
/// node noticed a change before another.
struct PlacementEvidence: Hashable, Sendable {
  private struct Change: Hashable, Sendable {
    let index: LogIndex
    let at: Instant
  }

  private var definitions = SortedMap<IPAddress, ServiceAddress>()
  private var changedAt = SortedMap<IPAddress, Change>()
  /// Since when another node has reported more working ports than the holder.
  private var holderServesFewerPortsSince = SortedMap<IPAddress, Instant>()

  mutating func update(_ entries: [ServiceAddressEntry], index: LogIndex, at now: Instant) {
    let current = SortedMap(entries.map { ($0.service.address, $0.service) })
    for (address, service) in current where definitions[address] ?? service != service {
      changedAt[address] = Change(index: index, at: now)
    }
    changedAt.removeAll { address, _ in current[address] == nil }
    definitions = current
  }

  /// A node's health for status. A node that lags behind the log may be healthy only under an
  /// earlier definition, without the addresses and ports that status shows.
  func currentHealth(in report: AddressCandidateReport, at now: Instant)
    -> SortedMap<IPAddress, ServiceHealth>
  {
    var health = report.health
    for (address, change) in changedAt
    where report.appliedIndex < change.index && now >= change.at + Limits.assignmentLag {
      health[address] = ServiceHealth(.unknown, "the node has not applied the latest definition")
    }
    return health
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
      guard let change = changedAt[address]?.index, let hold = entry.hold, !hold.isRevoked,
        candidates.contains(where: { $0.node == hold.node })
      else { continue }
      for (index, candidate) in candidates.enumerated() where candidate.node != hold.node {
        guard candidate.appliedIndex < change else { continue }
        candidates[index].health[address] = ServiceHealth(.unknown)
        isWaiting = true
      }
    }
    return isWaiting
  }

  /// If no node serves all of an address's ports, counts those that serve the most as healthy. One
  /// port without backends must not stop the others from failing over.
  ///
  /// Nodes notice a backend's failure or return up to a check apart, so a holder that still serves
  /// some port also counts as healthy for that long.
  /// - Returns: whether such a wait is in progress.
  mutating func acceptPartialService(
    in candidates: inout [PlacementCandidate], _ entries: [ServiceAddressEntry], at now: Instant
  ) -> Bool {
    let before = holderServesFewerPortsSince
    holderServesFewerPortsSince = SortedMap()
    var isWaiting = false
    for entry in entries where entry.service.options.balancers.count > 1 {
      let address = entry.service.address
      let most = candidates.filter { !$0.isDrained && entry.service.allows($0.node) }
        .compactMap { $0.health[address] }.map { $0.state == .healthy ? .max : $0.servedPorts }
        .max()
      for (index, candidate) in candidates.enumerated() {
        guard let served = candidate.health[address]?.servedPorts, served > 0 else { continue }
        if served < most ?? 0 {
          guard candidate.node == entry.hold?.node else { continue }
          let since = before[address] ?? now
          holderServesFewerPortsSince[address] = since
          let skew = entry.service.options.balancers.map { $0.checkInterval + $0.checkTimeout }
            .max()
          guard now < since + max(skew ?? .zero, Limits.minBackendSkew) else { continue }
          isWaiting = true
        }
        candidates[index].health[address]?.state = .healthy
      }
    }
    return isWaiting
  }
}
