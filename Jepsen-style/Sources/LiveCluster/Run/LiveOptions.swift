/// What a live run is asked for.
package struct LiveOptions: Sendable {
  /// What lies between the nodes.
  package enum NetworkKind: String, CaseIterable, Sendable {
    case proxy, netns
  }

  /// What is encrypted. Authentication is enabled unless nothing is.
  package enum Security: String, Sendable {
    case full = "TLS and authentication"
    case clientsOnly = "TLS for clients only, and authentication"
    case off = "no TLS or authentication"
  }

  package var workload: WorkloadKind
  package var nemeses: [NemesisKind]
  /// How long clients ask; the last `recovery` seconds of it without faults.
  package var seconds: Int
  package var recovery = 5
  package var nodes: Int
  package var seed: UInt64
  package var network: NetworkKind
  /// The folder of the report.
  package var folder: String
  /// Another version of kvnode, for `NemesisKind.version`.
  package var otherKvnode: String?
  package var isInsecure = false

  package init(
    workload: WorkloadKind, nemeses: [NemesisKind], seconds: Int, nodes: Int, seed: UInt64,
    network: NetworkKind, folder: String
  ) {
    self.workload = workload
    self.nemeses = nemeses
    self.seconds = seconds
    self.nodes = nodes
    self.seed = seed
    self.network = network
    self.folder = folder
  }

  /// As much as the nemeses allow: the proxy cannot duplicate or reorder encrypted messages, and
  /// another version may support neither TLS nor users.
  package var security: Security {
    if isInsecure || nemeses.contains(.version) { return .off }
    return nemeses.contains(.duplicate) || nemeses.contains(.reorder) ? .clientsOnly : .full
  }

  /// Whether nodes run with a wall clock that the nemesis sets.
  var bendsClocks: Bool { nemeses.contains(.clock) || nemeses.contains(.date) }
}
