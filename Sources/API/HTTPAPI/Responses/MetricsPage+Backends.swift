internal import ClientProtocol
internal import NetworkTypes

// Keep the names and help texts in sync with docs/reference/METRICS.md.
extension MetricsPage {
  /// Writes the load balancer metrics, omitting unknown values. A registered backend's endpoint
  /// comes from a key, so it is labeled `backend-N` unless the key's prefix is in `readable`.
  mutating func writeBackends(of lines: [ServiceAddressOverview.AddressStatus], readable: [String])
  {
    let balancers = lines.flatMap { line in
      let service = line.entry.service
      return line.balancers.map { status in
        let config = service.options.balancers.first { $0.listener == status.listener }
        let labels = #"address="\#(service.address)",name="\#(config?.name ?? service.name)""#
        let isReadable = config?.prefix.map(readable.contains) == true
        return (labels + #",listener="\#(status.listener)""#, status, isReadable)
      }
    }
    func family(_ name: String, _ help: String, _ value: (BalancerStatus.Backend) -> UInt64?) {
      begin(name, help + " Leader only.", type: name.hasSuffix("_total") ? "counter" : "gauge")
      for (labels, status, isReadable) in balancers {
        for (number, backend) in zip(1..., status.backends) {
          guard let value = value(backend) else { continue }
          let target =
            backend.isRegistered && !isReadable ? "backend-\(number)" : "\(backend.target)"
          sample(name, labels: labels + #",backend="\#(target)""#, Double(value))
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
    for (labels, status, _) in balancers {
      sample(warnings, labels: labels, Double(status.warnings.count))
    }
  }
}
