/// The parameters of one fault-injection run.
package struct FaultTestOptions: Sendable {
  /// How the nodes are connected: through a loopback proxy or network namespaces.
  package enum NetworkKind: String, CaseIterable, Sendable {
    case proxy, netns
  }

  /// Which connections use TLS. Authentication is enabled in every mode except `off`.
  package enum SecurityMode: String, Sendable {
    case full = "TLS and authentication"
    case clientsOnly = "TLS for clients only, and authentication"
    case off = "no TLS or authentication"
  }

  package var workload: WorkloadKind
  package var nemeses: [NemesisKind]
  /// The duration of the workload. The last `recovery` seconds are free of faults.
  package var seconds: Int
  package var recovery = 5
  package var nodes: Int
  package var seed: UInt64
  package var network: NetworkKind
  /// The directory for the report.
  package var directory: String
  /// The path of a second kvnode version. The `version` fault restarts nodes with this executable.
  package var otherKvnode: String?
  package var isInsecure = false

  package init(
    workload: WorkloadKind, nemeses: [NemesisKind], seconds: Int, nodes: Int, seed: UInt64,
    network: NetworkKind, directory: String
  ) {
    self.workload = workload
    self.nemeses = nemeses
    self.seconds = seconds
    self.nodes = nodes
    self.seed = seed
    self.network = network
    self.directory = directory
  }

  /// The strongest security mode that the selected faults allow. The proxy cannot duplicate or
  /// reorder encrypted messages, and an older kvnode may lack TLS and authentication.
  package var security: SecurityMode {
    if isInsecure || nemeses.contains(.version) { return .off }
    return nemeses.contains(.duplicate) || nemeses.contains(.reorder) ? .clientsOnly : .full
  }

  /// Whether any selected fault changes the nodes' wall clocks.
  var skewsClocks: Bool { nemeses.contains(.clock) || nemeses.contains(.date) }
}
