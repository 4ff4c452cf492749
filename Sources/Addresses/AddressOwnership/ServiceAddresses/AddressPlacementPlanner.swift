internal import ClientProtocol
internal import Determinism
internal import NetworkTypes
internal import RaftTypes

/// A node to which service addresses (floating IPs) can currently be assigned.
struct PlacementCandidate: Hashable, Sendable {
  let node: NodeID
  var isLeader = false
  /// Whether the node is drained or stopping.
  var isDrained = false
  /// Whether the node is slow, or was recently. It keeps its addresses, but gets others last.
  var isAvoided = false
  var health = SortedMap<IPAddress, ServiceHealth>()
  /// The log index that `health` reflects.
  var appliedIndex = LogIndex.zero
  /// When the node became healthy, per address.
  var healthySince = SortedMap<IPAddress, Instant>()

  init(_ node: NodeID) { self.node = node }
}

/// Chooses a node for each service address. A healthy holder keeps its address unless a policy or
/// request moves it. Unknown health makes no node eligible, and evicts no holder.
struct AddressPlacementPlanner {
  enum Decision: Hashable {
    case stay
    case assign(NodeID, AssignmentReason)
    case unassign
  }

  private let candidates: [PlacementCandidate]
  private let entries: [ServiceAddressEntry]
  private let now: Instant
  /// The current or planned holder of each address.
  private var plannedHolders = SortedMap<IPAddress, NodeID>()
  private var occupancy = SortedMap<NodeID, AddressOccupancy>()

  /// - Parameter holders: the current holder of each address, excluding unreachable nodes.
  init(
    _ entries: [ServiceAddressEntry], _ candidates: [PlacementCandidate],
    holders: SortedMap<IPAddress, NodeID>,
    at now: Instant
  ) {
    self.entries = entries
    self.candidates = candidates
    self.now = now
    occupancy = SortedMap(candidates.map { ($0.node, AddressOccupancy()) })
    for entry in entries {
      if let node = holders[entry.service.address] { plan(entry.service, on: node) }
    }
  }

  private mutating func plan(_ service: ServiceAddress, on node: NodeID) {
    if let old = plannedHolders[service.address] {
      _ = occupancy.update(old) { $0.add(service, count: -1) }
    }
    _ = occupancy.update(node) { $0.add(service) }
    plannedHolders[service.address] = node
  }

  mutating func decisions() -> SortedMap<IPAddress, Decision> {
    var decisions = SortedMap<IPAddress, Decision>()
    // Place addresses that already have a holder first, so that the placement of unassigned
    // addresses accounts for each node's load.
    for entry in entries where plannedHolders[entry.service.address] != nil {
      decisions[entry.service.address] = decide(entry)
    }
    for entry in entries where decisions[entry.service.address] == nil {
      decisions[entry.service.address] = decide(entry)
    }
    return decisions
  }

  private mutating func decide(_ entry: ServiceAddressEntry) -> Decision {
    let address = entry.service.address
    guard !entry.isLeaving else { return .unassign }
    guard entry.hold?.pin == nil else { return .stay }
    guard let holder = plannedHolders[address] else {
      let requestedNode = entry.requestedHolder.flatMap {
        isEligible($0, for: entry.service) ? $0 : nil
      }
      guard
        let next = requestedNode ?? best(for: entry.service)
          ?? unhealthyFallback(for: entry.service)
      else {
        return .unassign
      }
      plan(entry.service, on: next)
      return .assign(next, reason(entry))
    }
    guard let (next, reason) = successor(of: holder, entry) else {
      let state = state(of: holder, for: address)
      // Unassign the address if its node is unable to serve it, so that the node is not listed as
      // its holder. With the `follow` policy, also unassign it when its check fails.
      return state == .unable || entry.service.policy == .follow && state == .failing
        ? .unassign : .stay
    }
    plan(entry.service, on: next)
    return .assign(next, reason)
  }

  /// The reason to record when assigning an address that has no live holder.
  private func reason(_ entry: ServiceAddressEntry) -> AssignmentReason {
    guard let hold = entry.hold else { return .free }
    guard hold.isRevoked else { return .lost }
    let holder = candidates.first { $0.node == hold.node }
    if entry.requestedHolder != nil || holder?.isDrained == true { return .requested }
    return holder?.health[entry.service.address]?.state == .healthy ? .policy : .unhealthy
  }

  /// Picks a node whose health check is failing, for use when no node is healthy: an unhealthy
  /// holder is better than none. Returns nil for the `follow` policy.
  private func unhealthyFallback(for service: ServiceAddress) -> NodeID? {
    guard service.policy != .follow else { return nil }
    return candidates.first {
      $0.health[service.address]?.state == .failing && isAllowed($0, service)
    }?.node
  }

  /// The node that should take over from a live holder, or nil if the address stays.
  private func successor(
    of holder: NodeID, _ entry: ServiceAddressEntry
  ) -> (NodeID, AssignmentReason)? {
    let service = entry.service
    if let requestedNode = entry.requestedHolder, requestedNode != holder,
      isEligible(requestedNode, for: service)
    {
      return (requestedNode, .requested)
    }
    if state(of: holder, for: service.address) == .unknown {
      // No node is known to be better, so only the operator's constraints move the address.
      let mayStay = candidates.contains { $0.node == holder && isAllowed($0, service) }
      return mayStay ? nil : best(for: service).map { ($0, .requested) }
    }
    let isEligible = isEligible(holder, for: service)
    if service.policy == .leader, let leader = candidates.first(where: \.isLeader)?.node,
      leader != holder, self.isEligible(leader, for: service)
    {
      return (leader, .policy)
    }
    guard isEligible else {
      let isHealthy = state(of: holder, for: service.address) == .healthy
      return best(for: service).map { ($0, isHealthy ? .requested : .unhealthy) }
    }
    // Skip the costly ranking: no node can outrank a holder that is listed first and has no other
    // address of this service.
    if service.nodes.first == holder, occupancy[holder]?.count(named: service.name) == 1 {
      return nil
    }
    guard let timeout = service.failback, let next = best(for: service), next != holder,
      let since = candidates.first(where: { $0.node == next })?.healthySince[service.address],
      now >= since + timeout, isBetter(next, than: holder, for: service)
    else { return nil }
    return (next, .policy)
  }

  private func state(of node: NodeID, for address: IPAddress) -> ServiceHealth.State {
    candidates.first { $0.node == node }?.health[address]?.state ?? .unknown
  }

  /// Whether the node is healthy and satisfies the address's placement constraints.
  func isEligible(_ node: NodeID, for service: ServiceAddress) -> Bool {
    guard let candidate = candidates.first(where: { $0.node == node }),
      candidate.health[service.address]?.state == .healthy
    else { return false }
    return isAllowed(candidate, service)
  }

  /// Whether the node satisfies the address's placement constraints, whatever its health.
  func isAllowed(_ candidate: PlacementCandidate, _ service: ServiceAddress) -> Bool {
    let node = candidate.node
    guard !candidate.isDrained, service.allows(node) else { return false }
    return occupancy[node]?.admits(service, isIncluded: plannedHolders[service.address] == node)
      ?? true
  }

  private func best(for service: ServiceAddress) -> NodeID? {
    var eligible = candidates.filter { isEligible($0.node, for: service) }
    if service.policy == .leader, let leader = eligible.first(where: \.isLeader) {
      return leader.node
    }
    let well = eligible.filter { !$0.isAvoided || $0.node == plannedHolders[service.address] }
    if !well.isEmpty { eligible = well }
    return eligible.min {
      rank($0.node, service).lexicographicallyPrecedes(rank($1.node, service))
    }?
    .node
  }

  /// Returns the node's sort key for placement; lower is better. In order: how many addresses of
  /// this service the node holds, its position in the configured node list, how many addresses it
  /// holds in total, and its ID.
  private func rank(_ node: NodeID, _ service: ServiceAddress) -> [UInt64] {
    let own = plannedHolders[service.address] == node ? 1 : 0
    let same = UInt64((occupancy[node]?.count(named: service.name) ?? own) - own)
    let all = UInt64((occupancy[node]?.total ?? own) - own)
    return [same, UInt64(service.nodes.firstIndex(of: node) ?? 0), all, node.number]
  }

  /// Whether `next` is a strictly better node for the address than `holder`. Only the first two
  /// criteria of `rank` count; the total address count and the node ID are ignored.
  private func isBetter(_ next: NodeID, than holder: NodeID, for service: ServiceAddress) -> Bool {
    rank(next, service).prefix(2).lexicographicallyPrecedes(rank(holder, service).prefix(2))
  }
}
