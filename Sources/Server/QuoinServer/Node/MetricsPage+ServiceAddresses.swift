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
  mutating func writeServiceAddresses(of replica: Replica) {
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
    guard replica.state.core.isLeader else { return }
    let lines = replica.serviceOverview?.lines.filter { !$0.entry.isLeaving } ?? []
    gauge(
      "quoin_service_addresses_down", "Service addresses without a healthy holder. Leader only.",
      Double(lines.count { $0.condition?.state != .serving }))
    gauge("quoin_service_address_up", "1 while the holder is healthy. Leader only.", lines) {
      $0.condition?.state == .serving ? 1 : 0
    }
    gauge("quoin_service_address_holder", "The holder's node ID; 0 if none. Leader only.", lines) {
      Double($0.entry.hold?.node.number ?? 0)
    }
    gauge("quoin_service_address_standbys", "Nodes that could take over. Leader only.", lines) {
      Double($0.condition?.standbys.count ?? 0)
    }
    writeBackends(of: lines)
  }

  /// A value that is unknown has no sample.
  private mutating func writeBackends(of lines: [ServiceAddressOverview.AddressStatus]) {
    let balancers = lines.flatMap { line in
      let service = line.entry.service
      return line.balancers.map { status in
        let config = service.options.balancers.first { $0.listener == status.listener }
        let labels = #"address="\#(service.address)",name="\#(config?.name ?? service.name)""#
        return (labels: labels + #",listener="\#(status.listener)""#, status: status)
      }
    }
    func family(_ name: String, _ help: String, _ value: (BalancerStatus.Backend) -> UInt64?) {
      begin(name, help + " Leader only.", type: name.hasSuffix("_total") ? "counter" : "gauge")
      for (labels, status) in balancers {
        for backend in status.backends {
          guard let value = value(backend) else { continue }
          sample(name, labels: labels + #",backend="\#(backend.target)""#, Double(value))
        }
      }
    }
    family("quoin_backend_up", "1 if it passes its check or has none.") {
      $0.verdict == .up ? 1 : 0
    }
    family("quoin_backend_weight", "0 while drained.") { UInt64($0.weight) }
    family("quoin_backend_connections", "Connections or UDP flows.") { $0.traffic?.connections }
    family("quoin_backend_sent_bytes_total", "Bytes to the backend.") { $0.traffic?.bytesToBackend }
    family("quoin_backend_received_bytes_total", "Bytes from the backend.") {
      $0.traffic?.bytesFromBackend
    }
    let warnings = "quoin_balancer_warnings"
    begin(warnings, "Warnings in kvctl balancer ls. Leader only.", type: "gauge")
    for (labels, status) in balancers {
      sample(warnings, labels: labels, Double(status.warnings.count))
    }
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
