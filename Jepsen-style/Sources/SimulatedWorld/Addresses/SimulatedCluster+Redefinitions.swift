internal import ClientProtocol
internal import Determinism
internal import Exemptions
internal import Faults
internal import KeyValueStore
internal import NetworkTypes
internal import RaftCore
internal import RaftTypes
internal import Replica
internal import SimulatedHosts

// The operator changes the groups, stop timeouts and backends of addresses that are in use.
extension SimulatedCluster {
  private var definitions: [ServiceAddress] {
    leader?.process?.replica.state.store.services.entries.values.map(\.service) ?? []
  }

  private var roamingOwner: IPAddress? {
    definitions.first { $0.options.group.contains(SwarmConfiguration.roamingAddress) }?.address
  }

  func redefineAtRandom() {
    let balanced = definitions.filter { !$0.options.balancers.isEmpty }
    if !balanced.isEmpty, clientRandom.chance(1, in: 3) {
      changeBackends(of: balanced.pick(&clientRandom).address, mayRemove: true)
    } else if clientRandom.chance(1, in: 3) {
      changeStopTimeout()
    } else {
      let target = nextRoamingOwner()
      // The store rejects the second half of the move until the first is confirmed.
      for delay: UInt64 in [0, 50, 1000] {
        schedule(at: now + .milliseconds(delay)) { [unowned self] in
          if isSafetyPhase { moveRoamingAddress(to: target) }
        }
      }
    }
  }

  /// Adds, drains, reweights or removes a backend. The first one always stays active.
  func changeBackends(of address: IPAddress, mayRemove: Bool) {
    redefine(address) { options in
      for (index, balancer) in options.balancers.enumerated() {
        var backends = balancer.backends
        if clientRandom.chance(2, in: 3) || backends.count > 2 && !mayRemove {
          backends[1].weight = [0, 1, 3].filter { $0 != backends[1].weight }.pick(&clientRandom)
        } else if backends.count > 2 {
          backends.removeLast()
        } else {
          backends += SwarmConfiguration.backends([203], for: balancer, address.family)
        }
        options.balancers[index].backends = backends
      }
    }
  }

  /// Checks that moving an address between groups and changing a stop timeout interrupt nothing.
  func checkRedefinitionAtRest() throws(SimulationViolation) {
    guard let fleet else { return }
    let roaming = SwarmConfiguration.roamingAddress
    let others = definitions.flatMap(\.addresses).filter { $0 != roaming }
    func state() -> [[Int]] {
      others.map(fleet.holders) + fleet.hosts.map { [$0.serviceClaims, $0.unitStarts] }
    }
    // The leader may still be spreading the addresses over the nodes that have returned.
    try run(until: now + .seconds(6))
    let (before, term, target) = (state(), leader?.process?.view.term, nextRoamingOwner())
    changeStopTimeout()
    // The new holder first probes the address for conflicts.
    let hasEnded = try poll(until: now + .seconds(10)) {
      moveRoamingAddress(to: target)
      return state() != before
        || roamingOwner == target && fleet.holders(of: roaming) == fleet.holders(of: target)
    }
    guard leader?.process?.view.term == term else { return exempt(.leaderChangedDuringCheck) }
    guard hasEnded else {
      throw SimulationViolation("stuck redefinition: \(roaming) does not join \(target)")
    }
    guard state() == before else {
      throw SimulationViolation("needless interruption: a new group or stop timeout causes one")
    }
    reach(.redefinitionAtRest)
  }

  private func nextRoamingOwner() -> IPAddress {
    serviceAddresses.prefix(3).map(\.address).filter { $0 != roamingOwner }.pick(&clientRandom)
  }

  /// Takes the next step: out of the present group, or into that of `target`.
  private func moveRoamingAddress(to target: IPAddress) {
    let roaming = SwarmConfiguration.roamingAddress
    guard let owner = roamingOwner else { return redefine(target) { $0.group.append(roaming) } }
    if owner != target { redefine(owner) { $0.group.removeAll { $0 == roaming } } }
  }

  private func changeStopTimeout() {
    guard let address = managedService?.address else { return }
    redefine(address) { options in
      guard let unit = options.unit else { return }
      let seconds = [2, 3, 5].filter { $0 != unit.stopSeconds }.pick(&clientRandom)
      options.unit = ManagedSystemdUnit(unit.name, stopSeconds: seconds)
    }
  }

  private func redefine(_ address: IPAddress, _ edit: (inout ServiceAddressOptions) -> Void) {
    guard let old = definitions.first(where: { $0.address == address }) else { return }
    var new = old
    edit(&new.options)
    change(.redefine(new, ifVersion: old.version))
  }
}
