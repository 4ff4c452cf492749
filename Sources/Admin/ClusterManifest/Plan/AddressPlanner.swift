internal import AddressDefinition
internal import ClientProtocol
internal import NetworkTypes
internal import RaftTypes

/// Plans the changes to service addresses and their balancers.
struct AddressPlanner {
  private typealias Definition = ServiceAddressDefinition
  private typealias Pending = (definition: Definition, line: Int?)

  private let cluster: ClusterState
  private let prunes: Bool
  private var plan = ApplyPlan()
  /// The definitions after the steps so far, without drains.
  private var current: [String: Definition] = [:]
  /// Maps each IP address and unit that `current` uses to the service address that uses it.
  private var owners: [String: String] = [:]

  static func plan(_ manifest: Manifest, on cluster: ClusterState, prunes: Bool)
    throws(ManifestError) -> ApplyPlan
  {
    guard let entries = manifest.addresses else { return ApplyPlan() }
    var planner = Self(cluster: cluster, prunes: prunes)
    try planner.plan(entries)
    return planner.plan
  }

  private mutating func plan(_ entries: [ManifestAddress]) throws(ManifestError) {
    let listed = Set(entries.map(\.definition.address))
    // Removals come first, because they free addresses and units.
    for old in cluster.addresses {
      let removal = ApplyStep(.removeAddress(old.address))
      if prunes, !listed.contains(old.address) {
        guard !cluster.pinned.contains(old.address) else {
          throw ManifestError(
            "--prune would remove \(old.address), which is pinned; first run kvctl address unpin "
              + old.address)
        }
        plan.steps.append(removal)
        continue
      }
      if !listed.contains(old.address) { plan.unpruned.append(removal.summary) }
      record(old.withoutDrains())
    }
    plan.awaitsRemovals = cluster.hasPendingRemovals || !plan.steps.isEmpty
    var (pending, errors) = ([Pending](), ManifestError())
    for entry in entries {
      let new = desired(entry)
      guard current[new.address]?.differences(to: new) != [] else { continue }
      errors.collect { () throws(ManifestError) in try check(new, of: entry, listed: listed) }
      pending.append((new, entry.node.line))
    }
    try errors.throwIfAny()
    order(pending)
  }

  /// The entry's definition, plus the existing balancers that the file omits unless pruning.
  private mutating func desired(_ entry: ManifestAddress) -> Definition {
    var new = entry.definition
    guard let old = cluster.addresses.first(where: { $0.address == new.address }) else {
      return new
    }
    for (balancer, undrained) in zip(old.balancers, old.withoutDrains().balancers) {
      let name = "balancer \(balancer.listener) of \(old.address)"
      guard let index = new.balancers.firstIndex(where: { $0.listener == balancer.listener }) else {
        if !prunes {
          new.balancers.append(undrained)
          plan.unpruned.append("remove \(name)")
          if let label = balancer.name, entry.definition.balancers.map(\.name).contains(label) {
            plan.notes.append("\(name) stays, so several balancers are named \(label)")
          }
        }
        continue
      }
      for (text, restored) in zip(balancer.backends, undrained.backends) {
        guard let backend = LoadBalancerConfig.Backend(text), backend.weight == 0,
          keepsDrain(of: backend, restored: restored, in: new.balancers[index])
        else { continue }
        plan.notes.append("\(backend.endpoint) stays drained in \(name)")
      }
    }
    return new
  }

  /// - Parameter restored: The backend with the weight that it had before the drain, if known.
  /// - Returns: Whether the backend keeps weight 0, which the file does not give it.
  private func keepsDrain(
    of backend: LoadBalancerConfig.Backend, restored: String, in balancer: Definition.Balancer
  ) -> Bool {
    let targets = balancer.backends.map { LoadBalancerConfig.Backend($0)?.target }
    guard let index = targets.firstIndex(of: backend.target),
      balancer.backends[index] != backend.description
    else { return false }
    return restored != backend.description
  }

  private func check(_ new: Definition, of entry: ManifestAddress, listed: Set<String>)
    throws(ManifestError)
  {
    for resource in new.resources {
      guard let owner = owners[resource], !listed.contains(owner) else { continue }
      throw entry.node.error(
        "\(resource) belongs to the address \(owner), which is not in the file; add it, or use "
          + "--prune")
    }
    if let unit = current[new.address]?.unit, unit != new.unit {
      throw (entry.node["unit"] ?? entry.node).error(
        "the unit of \(new.address), \(unit), cannot be changed or removed; first run kvctl "
          + "address rm \(new.address), which interrupts the service")
    }
    if cluster.pinned.contains(new.address), let old = try? current[new.address]?.stored(),
      (try? new.stored())?.keepsPin(of: old) == false
    {
      throw entry.node.error(
        "\(new.address) is pinned, so its group, source, interface and unit cannot change; first "
          + "run kvctl address unpin \(new.address)")
    }
    do { try cluster.status.validate(new.stored()) } catch { throw entry.locate(error) }
  }

  /// Defines each address after those that give up an IP address to it.
  private mutating func order(_ changes: [Pending]) {
    var pending = changes
    while !pending.isEmpty {
      let next = pending.remove(at: pending.firstIndex { blockers(of: $0.definition).isEmpty } ?? 0)
      // In a cycle, such as a swap, first remove the needed IP addresses from their current owners.
      let needed = next.definition.resources
      for owner in blockers(of: next.definition) {
        guard var reduced = current[owner] else { continue }
        reduced.group.removeAll(where: needed.contains)
        if reduced.source.map(needed.contains) == true { reduced.source = nil }
        define(reduced, line: next.line)
      }
      define(next.definition, line: next.line)
    }
  }

  private func blockers(of definition: Definition) -> [String] {
    definition.resources.compactMap { owners[$0] }.filter { $0 != definition.address }
  }

  private mutating func define(_ new: Definition, line: Int?) {
    let old = current[new.address]
    guard old?.differences(to: new) != [] else { return }
    plan.steps.append(ApplyStep(.define(new, replacing: old), line: line))
    record(new)
  }

  private mutating func record(_ new: Definition) {
    for resource in current.updateValue(new, forKey: new.address)?.resources ?? [] {
      owners[resource] = nil
    }
    for resource in new.resources { owners[resource] = new.address }
  }
}

extension ServiceAddress {
  /// Whether the store accepts this definition while `old` is pinned.
  fileprivate func keepsPin(of old: ServiceAddress) -> Bool {
    (addresses, interface, options.unit) == (old.addresses, old.interface, old.options.unit)
  }
}
