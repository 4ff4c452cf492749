internal import ClientProtocol
internal import Determinism
internal import Faults
internal import NetworkTypes

// Managed units. A unit outlasts its lease by up to its stop timeout, whatever becomes of the node
// and the guard, and must never run on two hosts at once.
extension World {
  private func stopTimeout(of address: IPAddress) -> TimeSpan? {
    managedService.flatMap { $0.address == address ? $0.options.unit?.stopTimeout : nil }
  }

  func startUnit(
    of address: IPAddress, _ hold: UInt64, until: Instant, on node: SimulatedNode
  ) throws(Violation) {
    guard let timeout = stopTimeout(of: address) else { return }
    guards[node.place].isUnitStopping = false
    units.open(address, node.place, hold, until: node.clock.world(until + timeout))
    try checkUnit(of: address)
  }

  func renewUnit(
    of address: IPAddress, _ hold: UInt64, until: Instant, on node: SimulatedNode
  ) throws(Violation) {
    guard let timeout = stopTimeout(of: address), !guards[node.place].isUnitStopping else { return }
    units.renew(address, node.place, hold, until: node.clock.world(until + timeout))
    try checkUnit(of: address)
  }

  /// - Returns: how long it takes until the stop is confirmed.
  func stopUnit(of address: IPAddress, on node: SimulatedNode) -> TimeSpan {
    guard let timeout = stopTimeout(of: address) else { return .zero }
    // Most stops are quick; some take until the unit is killed.
    let most = network.dice.chance(1, in: 4) ? timeout : .milliseconds(20)
    let delay = network.dice.span(from: .milliseconds(1), to: most)
    units.endAll(node.place, by: now + delay)
    guards[node.place].isUnitStopping = true
    return delay
  }

  func unitOrphaned(at node: SimulatedNode, by death: Death) {
    guard let address = managedService?.address else { return }
    if death == .power { units.shutAll(node.place) } else { _ = stopUnit(of: address, on: node) }
  }

  private func checkUnit(of address: IPAddress) throws(Violation) {
    let hosts = units.holders(of: address, at: now)
    guard hosts.count > 1, clocksKeepTheirBound else { return }
    throw Violation("the unit of \(address) runs on two hosts: \(hosts.map { nodes[$0].id })")
  }
}
