internal import ClientProtocol
internal import JSONText
internal import RaftTypes

extension ClusterAssessment {
  /// Whether writes work, and would still work if one more voter failed.
  var survivesFailure: Bool { writes == .working && toleratedFailures > 0 }
}

/// JSON encoding of a cluster's health.
extension JSONWriter {
  mutating func writeAssessment(of status: ClusterStatus) {
    let assessment = ClusterAssessment(status)
    beginObject()
    member("verdict", assessment.verdict.rawValue)
    member("outage", assessment.verdict.isOutage)
    member("reads", assessment.reads.rawValue)
    member("writes", assessment.writes.rawValue)
    if let vip = assessment.vip { member("vip", vip.rawValue) }
    member("voters", UInt64(assessment.quorum.voters))
    member("reachable_voters", UInt64(assessment.quorum.reachable))
    member("tolerated_failures", UInt64(assessment.toleratedFailures))
    name("problems")
    beginArray()
    for problem in assessment.problems {
      beginObject()
      member("code", problem.code.rawValue)
      member("outage", problem.isOutage)
      member("node", problem.node)
      if let address = problem.address { member("address", address) }
      member("message", problem.message)
      member("remedy", problem.remedy)
      endObject()
    }
    endArray()
    name("must_not_stop")
    beginArray()
    let check = StopCheck(status)
    for node in status.nodes {
      guard let reason = check.obstacle(toStopping: node) else { continue }
      beginObject()
      member("node", node.id.number)
      member("reason", reason)
      endObject()
    }
    endArray()
    endObject()
  }

  mutating func write(_ addresses: [AddressSummary]) {
    name("addresses")
    beginArray()
    for address in addresses {
      beginObject()
      member("address", address.address)
      member("name", address.name)
      member("state", address.state.rawValue)
      member("problem", address.problem)
      member("holder", address.holder)
      member("standby", address.hasStandby)
      member("backends", address.backends)
      member("failed_backends", address.failedBackends)
      endObject()
    }
    endArray()
  }

  mutating func write(_ checks: [HostCheck]) {
    beginObject()
    name("checks")
    beginArray()
    for check in checks {
      beginObject()
      member("name", check.name)
      member("result", check.result.rawValue)
      if let code = check.code { member("code", code.rawValue) }
      if let peer = check.peer { member("peer", peer.number) }
      member("message", check.message)
      endObject()
    }
    endArray()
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
