internal import AdminJSON
internal import ClientProtocol
internal import ClusterHealth
internal import JSONText
internal import RaftTypes

extension ClusterAssessment {
  /// Whether writes work, and would still work if one more voter failed.
  var survivesFailure: Bool { writes == .working && toleratedFailures > 0 }
}

/// JSON encoding of a cluster's health.
extension JSONWriter {
  mutating func write(_ checks: [HostCheck]) {
    beginObject()
    name("checks")
    checks.writeJSON(to: &self)
    endObject()
  }

  mutating func writeHealth(of status: ClusterStatus, _ assessment: ClusterAssessment) {
    beginObject()
    member("healthy", assessment.survivesFailure)
    member("leader", status.leader)
    member("nodes", UInt64(status.nodes.count))
    member("reachable", UInt64(status.nodes.count { $0.reachable }))
    name("can_lose")
    value(status.canLose)
    endObject()
  }
}
