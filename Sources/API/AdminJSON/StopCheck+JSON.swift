internal import ClientProtocol
package import ClusterHealth
internal import RaftTypes

// The `health` of a cluster's status. Clients derive it from the status, and so never parse it.
extension StopCheck: JSONRecord {
  private struct Obstacle: JSONRecord {
    let node: NodeID
    let reason: String
    static let fields: [JSONField<Self>] = [
      .init("node", get: \.node), .init("reason", get: \.reason),
    ]
  }

  package static var schema: JSONSchema { .named("Assessment") }

  package static let fields: [JSONField<Self>] = [
    JSONField("verdict", get: \.assessment.verdict.rawValue).typed("Verdict"),
    .init("outage", get: \.assessment.verdict.isOutage),
    JSONField("reads", get: \.assessment.reads.rawValue).typed("Availability"),
    JSONField("writes", get: \.assessment.writes.rawValue).typed("Availability"),
    JSONField(optional: "vip", get: \.assessment.vip?.rawValue).typed("Availability"),
    .init("voters", get: \.assessment.quorum.voters),
    .init("reachable_voters", get: \.assessment.quorum.reachable),
    .init("tolerated_failures", get: \.assessment.toleratedFailures),
    .init("problems", get: \.assessment.problems),
    .init("must_not_stop") { check in
      check.status.nodes.compactMap { node in
        check.obstacle(toStopping: node).map { Obstacle(node: node.id, reason: $0) }
      }
    },
  ]
}

extension ClusterAssessment.Problem: JSONRecord {
  package static let fields: [JSONField<Self>] = [
    .init("code", get: \.code), .init("outage", get: \.isOutage), .init("node", get: \.node),
    JSONField(optional: "address", get: \.address).typed("IPAddress"),
    .init("message", get: \.message), .init("remedy", get: \.remedy),
  ]
}
