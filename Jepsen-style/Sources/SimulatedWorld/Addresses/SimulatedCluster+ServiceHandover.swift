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

extension SimulatedCluster {
  /// Stops a holder gracefully. Each address for which status names a standby must have been
  /// released before the process exits, and the connections through a load balancer must survive.
  func checkStopHandsOver() throws(SimulationViolation) {
    let covered = (leader?.process?.replica.serviceOverview?.lines ?? [])
      .filter { $0.condition.state == .serving && $0.condition.standbys.isEmpty == false }
      .map(\.entry)
    guard let fleet, clientRandom.chance(1, in: 2) else { return }
    guard let holder = (covered.shuffled(&clientRandom).first?.hold?.node).map({ node($0) }) else {
      return noteMissingStandby()
    }
    let services = covered.filter { $0.hold?.node == holder.id }.map(\.service)
    let addresses = services.map(\.address)
    let connections = ConnectionObserver(on: fleet.segment)
    if let balanced = services.first(where: { !$0.options.balancers.isEmpty }) {
      try open(connections, to: balanced)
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
    try requireForwarding(of: connections)
    reach(.stopHandedOver)
    // The node starts again, and becomes a standby.
    try run(until: now + timeout)
  }

  /// A single host has no standby.
  func noteMissingStandby() {
    if nodes.count(where: { canServe($0.id) }) > 1 { exempt(.noStandbyNamed) }
  }

  func open(_ connections: ConnectionObserver, to service: ServiceAddress)
    throws(SimulationViolation)
  {
    connections.connect(to: service)
    guard connections.count > 0 else {
      throw SimulationViolation("no connection: nobody forwards \(service.address)")
    }
  }

  func requireForwarding(of connections: ConnectionObserver) throws(SimulationViolation) {
    let forwarded = connections.send()
    guard forwarded == connections.count else {
      throw SimulationViolation(
        "broken connection: the new holder forwards \(forwarded) of \(connections.count)")
    }
    reach(.connectionKept, times: forwarded)
  }
}
