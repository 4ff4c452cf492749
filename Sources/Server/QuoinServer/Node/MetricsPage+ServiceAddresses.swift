import ClientProtocol
internal import ClientServices
import Determinism
import HTTPAPI
import KeyValueStore
import NetworkTypes
import RaftCore
import RaftTypes
import Replica

// Keep the names and help texts in sync with docs/reference/METRICS.md.
extension MetricsPage {
  /// - Returns: On the leader, the addresses, so that backend metrics can be added for each client.
  mutating func writeServiceAddresses(of replica: Replica) -> [ServiceAddressOverview
    .AddressStatus]?
  {
    // Every node counts moves, because a move often coincides with a change of leader.
    let moves = "quoin_service_address_moves_total"
    begin(moves, "Moves of the address to another node.", type: "counter")
    for (address, entry) in replica.state.store.services.entries {
      sample(moves, labels: Self.labels(entry.service), Double(replica.moves(of: address)))
    }
    // Every node reports pins, because they matter most while there is no leader.
    let pinned = "quoin_service_address_pinned"
    begin(pinned, "1 while the address is pinned.", type: "gauge")
    for (address, isPinned) in replica.addressPins {
      sample(pinned, labels: #"address="\#(address)""#, isPinned ? 1 : 0)
    }
    gauge(
      "quoin_service_address_pins_rejected",
      "This host's pins that the leader rejected in the last hour.",
      Double(replica.rejectedPins.count))
    let (elected, holders) = (replica.addressOverlaps, replica.holdersWithoutQuorum)
    let holder = "quoin_service_address_holder_without_quorum"
    begin(holder, "The node seen to hold the address without a quorum; 0 if none.", type: "gauge")
    for address in elected.keys + holders.keys.filter({ elected[$0] == nil }) {
      sample(holder, labels: #"address="\#(address)""#, Double(holders[address]?.number ?? 0))
    }
    let overlaps = "quoin_service_address_overlaps_total"
    begin(overlaps, "Periods in which this host was a second holder.", type: "counter")
    for (address, count) in elected {
      sample(overlaps, labels: #"address="\#(address)""#, Double(count))
    }
    guard replica.state.core.isLeader else { return nil }
    let lines = replica.serviceOverview?.lines.filter { !$0.entry.isLeaving } ?? []
    gauge(
      "quoin_service_addresses_down", "Service addresses without a healthy holder. Leader only.",
      Double(lines.count { $0.condition.state != .serving }))
    gauge("quoin_service_address_up", "1 while the holder is healthy. Leader only.", lines) {
      $0.condition.state == .serving ? 1 : 0
    }
    gauge("quoin_service_address_holder", "The holder's node ID; 0 if none. Leader only.", lines) {
      Double($0.entry.hold?.node.number ?? 0)
    }
    gauge("quoin_service_address_standbys", "Nodes that could take over. Leader only.", lines) {
      Double($0.condition.standbys.count)
    }
    return lines
  }

  private mutating func gauge(
    _ name: String, _ help: String, _ lines: [ServiceAddressOverview.AddressStatus],
    _ value: (ServiceAddressOverview.AddressStatus) -> Double
  ) {
    begin(name, help, type: "gauge")
    for line in lines { sample(name, labels: Self.labels(line.entry.service), value(line)) }
  }

  /// The API accepts only names that need no escaping.
  private static func labels(_ service: ServiceAddress) -> String {
    #"address="\#(service.address)",name="\#(service.name)",policy="\#(service.policy.rawValue)""#
  }
}
