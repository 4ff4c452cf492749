internal import ClientProtocol
internal import Determinism

/// Counts the service addresses on one node, so that placement need not scan the address table for
/// each address.
struct AddressOccupancy {
  private(set) var total = 0
  private var byName = SortedMap<String, Int>()
  private var byApart = SortedMap<String, Int>()

  mutating func add(_ service: ServiceAddress, count: Int = 1) {
    total += count
    byName[service.name] = self.count(named: service.name) + count
    if let apart = service.apart { byApart[apart] = (byApart[apart] ?? 0) + count }
  }

  func count(named name: String) -> Int { byName[name] ?? 0 }

  /// Whether `pool` and `apart` let the address share the node with the node's other addresses.
  /// - Parameter isIncluded: whether the address itself has been added.
  func admits(_ service: ServiceAddress, isIncluded: Bool) -> Bool {
    let own = isIncluded ? 1 : 0
    if service.policy == .pool, count(named: service.name) > own { return false }
    let ownApart = service.apart == service.name ? own : 0
    return service.apart.map(count(named:)) ?? 0 <= ownApart
      && byApart[service.name] ?? 0 <= ownApart
  }
}
