internal import ClientProtocol
internal import Determinism
internal import Faults
internal import NetworkTypes

// Simulates systemd units that run on the host holding a service address. Once the host's lease on
// the address ends, the unit stops within its stop timeout, even if the node or the vipguard helper
// has crashed. A unit must never run on two hosts at once.
extension SimulatedCluster {
  private func stopTimeout(of address: IPAddress) -> TimeSpan? {
    managedService.flatMap { $0.address == address ? $0.options.unit?.stopTimeout : nil }
  }

  func startUnit(
    of address: IPAddress, _ assignment: UInt64, until: Instant, on node: SimulatedNode
  ) throws(SimulationViolation) {
    guard let timeout = stopTimeout(of: address) else { return }
    guards[node.nodeIndex].isUnitStopping = false
    units.open(
      address, node.nodeIndex, assignment, until: node.clock.simulationTime(until + timeout))
    try checkUnit(of: address)
  }

  func renewUnit(
    of address: IPAddress, _ assignment: UInt64, until: Instant, on node: SimulatedNode
  ) throws(SimulationViolation) {
    guard let timeout = stopTimeout(of: address), !guards[node.nodeIndex].isUnitStopping else {
      return
    }
    units.renew(
      address, node.nodeIndex, assignment, until: node.clock.simulationTime(until + timeout))
    try checkUnit(of: address)
  }

  /// Stops the address's systemd unit, if any, and returns the delay until the stop is confirmed.
  func stopUnit(of address: IPAddress, on node: SimulatedNode) -> TimeSpan {
    guard let timeout = stopTimeout(of: address) else { return .zero }
    // Most units stop quickly. One in four may take up to the stop timeout, at which systemd kills
    // it.
    let maxDelay = network.random.chance(1, in: 4) ? timeout : .milliseconds(20)
    let delay = network.random.span(from: .milliseconds(1), to: maxDelay)
    units.endAll(node.nodeIndex, by: now + delay)
    guards[node.nodeIndex].isUnitStopping = true
    return delay
  }

  func stopOrphanedUnit(at node: SimulatedNode, by crashKind: CrashKind) {
    guard let address = managedService?.address else { return }
    if crashKind == .power {
      units.closeAll(node.nodeIndex)
    } else {
      _ = stopUnit(of: address, on: node)
    }
  }

  private func checkUnit(of address: IPAddress) throws(SimulationViolation) {
    let hosts = units.holders(of: address, at: now)
    guard hosts.count > 1, isClockDriftBounded else { return }
    throw SimulationViolation(
      "the unit of \(address) runs on two hosts: \(hosts.map { nodes[$0].id })")
  }
}
