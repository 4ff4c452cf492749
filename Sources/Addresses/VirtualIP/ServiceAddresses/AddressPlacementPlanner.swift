internal import ClientProtocol
internal import Determinism
internal import NetworkTypes
internal import RaftTypes

/// A node to which service addresses (floating IPs) can currently be assigned.
struct PlacementCandidate: Hashable, Sendable {
  let node: NodeID
  var isLeader = false
  var isDrained = false
  var health = SortedMap<IPAddress, ServiceHealth>()
  /// When the node became healthy, per address.
  var healthySince = SortedMap<IPAddress, Instant>()

  init(_ node: NodeID) { self.node = node }
}

/// Chooses a node for each service address. A healthy holder keeps its address unless a policy or
/// request moves it.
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

  /// - Parameter holders: the current holder of each address, excluding unreachable nodes.
  init(
    _ entries: [ServiceAddressEntry], _ candidates: [PlacementCandidate],
    holders: SortedMap<IPAddress, NodeID>,
    at now: Instant
  ) {
    self.entries = entries
    self.candidates = candidates
    self.now = now
    plannedHolders = holders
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
    guard let holder = plannedHolders[address] else {
      let requestedNode = entry.wish.flatMap { isEligible($0, for: entry.service) ? $0 : nil }
      guard
        let next = requestedNode ?? best(for: entry.service)
          ?? unhealthyFallback(for: entry.service)
      else {
        return .unassign
      }
      plannedHolders[address] = next
      return .assign(next, reason(entry))
    }
    guard let (next, reason) = successor(of: holder, entry) else {
      let state = state(of: holder, for: address)
      // Unassign the address if its node is unable to serve it, so that the node is not listed as
      // its holder. With the `follow` policy, also unassign it whenever the node is not healthy.
      return state == .unable || entry.service.policy == .follow && state != .healthy
        ? .unassign : .stay
    }
    plannedHolders[address] = next
    return .assign(next, reason)
  }

  /// The reason to record when assigning an address that has no live holder.
  private func reason(_ entry: ServiceAddressEntry) -> AssignmentReason {
    guard let hold = entry.hold else { return .free }
    guard hold.isRecalled else { return .lost }
    let holder = candidates.first { $0.node == hold.node }
    if entry.wish != nil || holder?.isDrained == true { return .asked }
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
    if let requestedNode = entry.wish, requestedNode != holder,
      isEligible(requestedNode, for: service)
    {
      return (requestedNode, .asked)
    }
    let isEligible = isEligible(holder, for: service)
    if service.policy == .leader, let leader = candidates.first(where: \.isLeader)?.node,
      leader != holder, self.isEligible(leader, for: service)
    {
      return (leader, .policy)
    }
    guard isEligible else {
      let isHealthy = state(of: holder, for: service.address) == .healthy
      return best(for: service).map { ($0, isHealthy ? .asked : .unhealthy) }
    }
    guard let timeout = service.failback, let next = best(for: service), next != holder,
      let since = candidates.first(where: { $0.node == next })?.healthySince[service.address],
      now >= since + timeout, isBetter(next, than: holder, for: service)
    else { return nil }
    return (next, .policy)
  }

  private func state(of node: NodeID, for address: IPAddress) -> ServiceHealth.State? {
    candidates.first { $0.node == node }?.health[address]?.state
  }

  /// Whether the node is healthy and satisfies the address's placement constraints.
  private func isEligible(_ node: NodeID, for service: ServiceAddress) -> Bool {
    guard let candidate = candidates.first(where: { $0.node == node }),
      candidate.health[service.address]?.state == .healthy
    else { return false }
    return isAllowed(candidate, service)
  }

  private func isAllowed(_ candidate: PlacementCandidate, _ service: ServiceAddress) -> Bool {
    let node = candidate.node
    guard !candidate.isDrained, service.nodes.isEmpty || service.nodes.contains(node) else {
      return false
    }
    return !entries.contains { other in
      let otherService = other.service
      guard otherService.address != service.address, plannedHolders[otherService.address] == node
      else { return false }
      return service.policy == .pool && otherService.name == service.name
        || service.apart == otherService.name || otherService.apart == service.name
    }
  }

  private func best(for service: ServiceAddress) -> NodeID? {
    let eligible = candidates.filter { isEligible($0.node, for: service) }
    if service.policy == .leader, let leader = eligible.first(where: \.isLeader) {
      return leader.node
    }
    return eligible.min {
      rank($0.node, service).lexicographicallyPrecedes(rank($1.node, service))
    }?
    .node
  }

  /// Returns the node's sort key for placement; lower is better. In order: how many addresses of
  /// this service the node holds, its position in the configured node list, how many addresses it
  /// holds in total, and its ID.
  private func rank(_ node: NodeID, _ service: ServiceAddress) -> [UInt64] {
    var same: UInt64 = 0
    var all: UInt64 = 0
    for other in entries
    where other.service.address != service.address && plannedHolders[other.service.address] == node
    {
      all += 1
      if other.service.name == service.name { same += 1 }
    }
    return [same, UInt64(service.nodes.firstIndex(of: node) ?? 0), all, node.number]
  }

  /// Whether `next` is a strictly better node for the address than `holder`. Only the first two
  /// criteria of `rank` count; the total address count and the node ID are ignored.
  private func isBetter(_ next: NodeID, than holder: NodeID, for service: ServiceAddress) -> Bool {
    rank(next, service).prefix(2).lexicographicallyPrecedes(rank(holder, service).prefix(2))
  }

  /// How many more candidates may fail before the address has no eligible node.
  func failureTolerance(_ service: ServiceAddress) -> UInt64 {
    let eligible = candidates.filter {
      !$0.isDrained && (service.nodes.isEmpty || service.nodes.contains($0.node))
        && $0.health[service.address]?.state == .healthy
    }
    let needed =
      service.policy == .pool ? entries.filter { $0.service.name == service.name }.count : 1
    return UInt64(max(0, eligible.count - needed))
  }
}
