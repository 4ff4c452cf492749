internal import ClientProtocol
internal import Determinism
internal import NetworkTypes
internal import RaftTypes

/// A node that could hold addresses now.
struct Candidate: Hashable, Sendable {
  let node: NodeID
  var isLeader = false
  var isDrained = false
  var health = SortedMap<IPAddress, ServiceHealth>()
  /// Since when it has been healthy for each.
  var healthySince = SortedMap<IPAddress, Instant>()

  init(_ node: NodeID) { self.node = node }
}

/// Who should hold what. Nothing moves without need: a holder that is healthy stays.
struct Placement {
  enum Verdict: Hashable {
    case stay
    case give(NodeID, ServiceReason)
    /// Nobody should have it.
    case nobody
  }

  private let candidates: [Candidate]
  private let entries: [ServiceEntry]
  private let now: Instant
  /// Who has each address, or is about to.
  private var places = SortedMap<IPAddress, NodeID>()

  /// - Parameter holders: who holds each address now and is there; the hold of a node that is gone
  ///   counts for nothing.
  init(
    _ entries: [ServiceEntry], _ candidates: [Candidate], holders: SortedMap<IPAddress, NodeID>,
    at now: Instant
  ) {
    self.entries = entries
    self.candidates = candidates
    self.now = now
    places = holders
  }

  mutating func verdicts() -> SortedMap<IPAddress, Verdict> {
    var verdicts = SortedMap<IPAddress, Verdict>()
    // First those that have a holder, so that the others find out which nodes are free.
    for entry in entries where places[entry.service.address] != nil {
      verdicts[entry.service.address] = judge(entry)
    }
    for entry in entries where verdicts[entry.service.address] == nil {
      verdicts[entry.service.address] = judge(entry)
    }
    return verdicts
  }

  private mutating func judge(_ entry: ServiceEntry) -> Verdict {
    let address = entry.service.address
    guard !entry.isLeaving else { return .nobody }
    guard let holder = places[address] else {
      let wish = entry.wish.flatMap { isFit($0, for: entry.service) ? $0 : nil }
      guard let next = wish ?? best(for: entry.service) ?? failing(for: entry.service) else {
        return .nobody
      }
      places[address] = next
      return .give(next, reason(entry))
    }
    guard let (next, reason) = successor(of: holder, entry) else {
      let state = state(of: holder, for: address)
      // A host that cannot hold the address must not pass for its holder.
      return state == .unable || entry.service.policy == .follow && state != .healthy
        ? .nobody : .stay
    }
    places[address] = next
    return .give(next, reason)
  }

  /// Why an address that nobody holds any more goes to somebody else.
  private func reason(_ entry: ServiceEntry) -> ServiceReason {
    guard let hold = entry.hold else { return .free }
    guard hold.isRecalled else { return .lost }
    let holder = candidates.first { $0.node == hold.node }
    if entry.wish != nil || holder?.isDrained == true { return .asked }
    return holder?.health[entry.service.address]?.state == .healthy ? .policy : .unhealthy
  }

  /// Where the service answers nowhere as it should, an address that answers badly beats none.
  private func failing(for service: ServiceAddress) -> NodeID? {
    guard service.policy != .follow else { return nil }
    return candidates.first {
      $0.health[service.address]?.state == .failing && isAllowed($0, service)
    }?.node
  }

  /// Who should take it over from a holder that is there; nil: it keeps it.
  private func successor(
    of holder: NodeID, _ entry: ServiceEntry
  ) -> (NodeID, ServiceReason)? {
    let service = entry.service
    if let wish = entry.wish, wish != holder, isFit(wish, for: service) { return (wish, .asked) }
    let isFit = isFit(holder, for: service)
    if service.policy == .leader, let leader = candidates.first(where: \.isLeader)?.node,
      leader != holder, self.isFit(leader, for: service)
    {
      return (leader, .policy)
    }
    guard isFit else {
      let isHealthy = state(of: holder, for: service.address) == .healthy
      return best(for: service).map { ($0, isHealthy ? .asked : .unhealthy) }
    }
    guard let patience = service.failback, let next = best(for: service), next != holder,
      let since = candidates.first(where: { $0.node == next })?.healthySince[service.address],
      now >= since + patience, isBetter(next, than: holder, for: service)
    else { return nil }
    return (next, .policy)
  }

  private func state(of node: NodeID, for address: IPAddress) -> ServiceHealth.State? {
    candidates.first { $0.node == node }?.health[address]?.state
  }

  /// Whether a node may hold it, is healthy, and would not break a rule by it.
  private func isFit(_ node: NodeID, for service: ServiceAddress) -> Bool {
    guard let candidate = candidates.first(where: { $0.node == node }),
      candidate.health[service.address]?.state == .healthy
    else { return false }
    return isAllowed(candidate, service)
  }

  private func isAllowed(_ candidate: Candidate, _ service: ServiceAddress) -> Bool {
    let node = candidate.node
    guard !candidate.isDrained, service.nodes.isEmpty || service.nodes.contains(node) else {
      return false
    }
    return !entries.contains { other in
      let its = other.service
      guard its.address != service.address, places[its.address] == node else { return false }
      return service.policy == .pool && its.name == service.name
        || service.apart == its.name || its.apart == service.name
    }
  }

  private func best(for service: ServiceAddress) -> NodeID? {
    let fit = candidates.filter { isFit($0.node, for: service) }
    if service.policy == .leader, let leader = fit.first(where: \.isLeader) { return leader.node }
    return fit.min { weight($0.node, service).lexicographicallyPrecedes(weight($1.node, service)) }?
      .node
  }

  /// The lower the better: addresses of the same service there, its place in the operator's list,
  /// all addresses there, its number.
  private func weight(_ node: NodeID, _ service: ServiceAddress) -> [UInt64] {
    var same: UInt64 = 0
    var all: UInt64 = 0
    for other in entries
    where other.service.address != service.address && places[other.service.address] == node {
      all += 1
      if other.service.name == service.name { same += 1 }
    }
    return [same, UInt64(service.nodes.firstIndex(of: node) ?? 0), all, node.number]
  }

  /// Whether a move is worth it: not for a mere tie.
  private func isBetter(_ next: NodeID, than holder: NodeID, for service: ServiceAddress) -> Bool {
    weight(next, service).prefix(2).lexicographicallyPrecedes(weight(holder, service).prefix(2))
  }

  /// How many more of the candidates may fail before an address has nobody to go to.
  func mayFail(_ service: ServiceAddress) -> UInt64 {
    let fit = candidates.filter {
      !$0.isDrained && (service.nodes.isEmpty || service.nodes.contains($0.node))
        && $0.health[service.address]?.state == .healthy
    }
    let needed =
      service.policy == .pool ? entries.filter { $0.service.name == service.name }.count : 1
    return UInt64(max(0, fit.count - needed))
  }
}
