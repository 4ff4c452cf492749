package import AdminSupport
package import KeyValueClient
internal import NetworkTypes

extension ServiceAddressList {
  package func balancers(matching text: String?) throws(CommandFailure) -> [BalancerSelection] {
    try BalancerSelection.find(
      text, in: addresses.filter { !$0.isBeingRemoved }.compactMap(\.definition))
  }

  /// A drained backend's connections. Nil until every holder has applied the drain and counted.
  package func connections(toDrained backend: String, of selections: [BalancerSelection]) -> UInt64?
  {
    var total: UInt64 = 0
    for selection in selections {
      let address = addresses.first { $0.address == selection.definition.address }
      for balancer in selection.balancers {
        let status = address?.balancers.first { $0.listener == balancer.listener && $0.isReported }
        guard let found = status?.backends.first(where: { $0.endpoint == backend }),
          found.weight == 0, let count = found.connections
        else { return nil }
        total += min(count, .max - total)
      }
    }
    return total
  }
}
