internal import ClientProtocol
internal import Determinism
internal import Faults
internal import KeyValueStore
internal import NetworkTypes
internal import RaftCore
internal import RaftTypes
internal import Replica
internal import SimulatedHosts

extension SimulatedCluster {
  /// Stops a holder gracefully. Each address for which status names a standby must have been
  /// released before the process exits, and the connections through a load balancer must survive.
  func checkStopHandsOver() throws(SimulationViolation) {
    let covered = (leader?.process?.replica.serviceOverview?.lines ?? [])
      .filter { $0.condition?.state == .serving && $0.condition?.standbys.isEmpty == false }
      .map(\.entry)
    guard let fleet, clientRandom.chance(1, in: 2),
      let holder = (covered.shuffled(&clientRandom).first?.hold?.node).map({ node($0) })
    else { return }
    let services = covered.filter { $0.hold?.node == holder.id }.map(\.service)
    let addresses = services.map(\.address)
    let connections = ConnectionObserver(on: fleet.segment)
    if let balanced = services.first(where: { !$0.options.balancers.isEmpty }),
      !parameters.staysAtLevel4
    {
      connections.connect(to: balanced)
      try run(until: now + .seconds(2))
    }
    note("!!", "\(holder.id) stops, and must hand over \(addresses)")
    enqueue(.stop, to: holder)
    var held = addresses
    try run(until: now + .seconds(30)) {
      held = holder.process?.replica.heldServiceAddresses ?? held
      return !holder.isUp
    }
    guard !holder.isUp, !held.contains(where: addresses.contains),
      try poll(until: now + timeout + .seconds(7), for: { addresses.allSatisfy(fleet.isReachable) })
    else {
      traceServiceAddresses()
      throw SimulationViolation("no handover of \(addresses): \(holder.id) stops with \(held)")
    }
    statistics.connectionsKept += connections.send()
    // The node starts again, and becomes a standby.
    try run(until: now + timeout)
  }
}
