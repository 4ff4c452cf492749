import NetworkTypes

/// One guard's load balancers in direct mode, as committed to the kernel.
final class DirectRuleset {
  typealias Commit = (inout NFTablesBatch, _ operation: String) throws(NetworkError) -> Void

  private let owner: GuardID
  private(set) var balancers: [IPAddress: [DirectBalancer]] = [:]
  /// Includes deleted tables, which a saved ruleset can bring back.
  private(set) var tables: Set<NFTable> = []
  /// The flows restored since each load balancer was last scanned, by its ID.
  private var restored: [UInt32: [DirectFlow]] = [:]
  private var lastID: UInt32 = 0
  /// Starts at a random number, which other programs' marks are unlikely to equal.
  private var lastMark: UInt32

  init(of owner: GuardID) { (self.owner, lastMark) = (owner, owner.port) }

  func hooks(of address: IPAddress) -> DirectHooks {
    DirectHooks(family: address.family, owner: owner)
  }

  func installedVersion(of balancer: DirectBalancer) -> DirectBalancer? {
    balancers[balancer.address]?.first { $0.id == balancer.id }
  }

  func recordTablesDeleted() { (balancers, restored) = ([:], [:]) }

  func takeRestored(of balancer: DirectBalancer) -> [DirectFlow] {
    restored.removeValue(forKey: balancer.id) ?? []
  }

  /// Adds or replaces a load balancer. The address must have its full fence.
  func set(_ rule: PortForwardingRule, of address: IPAddress, commit: Commit) throws(NetworkError) {
    if balancers[address]?.contains(where: { $0.rule == rule }) == true { return }
    try write(rule, of: address, keeping: [], commit: commit)
  }

  func removeAll(where isObsolete: (DirectBalancer) -> Bool, commit: Commit) throws(NetworkError) {
    for balancer in balancers.values.joined() where isObsolete(balancer) {
      let (address, hooks) = (balancer.address, hooks(of: balancer.address))
      let old = balancers[address, default: []]
      let new = old.filter { $0.id != balancer.id }
      var batch = NFTablesBatch(hooks.table)
      if new.isEmpty, balancers.keys.count(where: { $0.family == address.family }) == 1 {
        hooks.delete(in: &batch)
      } else {
        hooks.update(address, from: old, to: new, in: &batch)
        balancer.delete(in: &batch)
      }
      try commit(&batch, "remove the direct load balancer of \(address)")
      balancers[address] = new.isEmpty ? nil : new
      restored[balancer.id] = nil
    }
  }

  /// Ignores the flows of other load balancers, and those that must leave their backend.
  func restore(_ overrides: [FlowOverride], of address: IPAddress, commit: Commit)
    throws(NetworkError)
  {
    for balancer in balancers[address, default: []] {
      let rule = balancer.rule
      let own = overrides.filter {
        $0.listener == rule.listener && $0.client.family == address.family
          && $0.backend.address.family == address.family
          && !rule.evicts($0.backend)
      }
      var marks = balancer.marks
      if !rule.isUDP, own.contains(where: { marks[$0.backend] == nil }) {
        marks = try write(rule, of: address, keeping: own.map(\.backend), commit: commit).marks
      }
      let flows = own.compactMap { flow in
        marks[flow.backend].map { DirectFlow(client: flow.client, port: flow.clientPort, mark: $0) }
      }
      restored[balancer.id, default: []] += flows
      let elements = flows.map { NFTablesBatch.Element(key: $0.key) }
      for start in stride(from: 0, to: elements.count, by: Limits.elementsPerMessage) {
        var batch = NFTablesBatch(hooks(of: address).table)
        batch.add(Array(elements[start...].prefix(Limits.elementsPerMessage)), to: balancer.flows)
        try commit(&batch, "restore the connections of \(address)")
      }
    }
  }

  /// Records which backends have flows. The next change drops the removed ones that have none.
  func recordScan(of scanned: DirectBalancer, marksInUse: Set<UInt32>) {
    guard let index = balancers[scanned.address]?.firstIndex(where: { $0.id == scanned.id }),
      var balancer = balancers[scanned.address]?[index]
    else { return }
    for (position, backend) in balancer.backends.enumerated() {
      let isInUse =
        marksInUse.contains(backend.mark) || balancer.rule.targets.contains(backend.target)
      balancer.backends[position].emptyScans = isInUse ? 0 : backend.emptyScans + 1
    }
    balancers[scanned.address]?[index] = balancer
  }

  @discardableResult
  private func write(
    _ rule: PortForwardingRule, of address: IPAddress, keeping others: [PortForwardingRule.Target],
    commit: Commit
  ) throws(NetworkError) -> DirectBalancer {
    let (hooks, old) = (hooks(of: address), balancers[address, default: []])
    let previous = old.first { $0.rule.listener == rule.listener }
    if previous == nil { lastID &+= 1 }
    var balancer = previous ?? DirectBalancer(id: lastID, address, rule)
    balancer.update(to: rule, keeping: others) {
      lastMark &+= 1
      return lastMark
    }
    let new = old.filter { $0.id != balancer.id } + [balancer]
    var batch = NFTablesBatch(hooks.table)
    if !balancers.keys.contains(where: { $0.family == address.family }) { hooks.add(in: &batch) }
    balancer.write(replacing: previous, in: &batch)
    if previous == nil { hooks.update(address, from: old, to: new, in: &batch) }
    let module = "nft_dup_ipv\(address.family.rawValue)"
    try commit(&batch, "install the direct load balancer of \(address), which needs \(module)")
    tables.insert(hooks.table)
    balancers[address] = new
    return balancer
  }
}
