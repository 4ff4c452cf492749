import BinaryCodec
import ClusterHealth
import Determinism
import RaftTypes
import Testing

@testable import ClientProtocol

@Suite("The assessment of a cluster's health")
struct ClusterAssessmentTests {
  @Test("a healthy cluster has no problem, and any node may stop")
  func healthy() {
    let status = healthyCluster()
    let assessment = ClusterAssessment(status)
    #expect(assessment.verdict == .healthy && assessment.problems.isEmpty)
    #expect(
      [assessment.reads, assessment.writes, assessment.vip] == [.working, .working, .working])
    #expect(status.nodes.compactMap(StopCheck(status).obstacle).isEmpty)
  }

  @Test("the cause comes first", arguments: AssessedState.outages + AssessedState.warnings)
  func cause(state: AssessedState) {
    let assessment = ClusterAssessment(state.status)
    #expect(assessment.verdict == state.verdict && assessment.writes == state.writes)
    #expect(assessment.problems.first?.code == state.cause)
    #expect(assessment.problems.first?.isOutage == state.verdict.isOutage)
  }

  @Test("no message changes a verdict", arguments: AssessedState.outages + AssessedState.warnings)
  func wording(state: AssessedState) {
    func judgment(_ status: ClusterStatus) -> [String] {
      let found = ClusterAssessment(status)
      return ["\(found.verdict) \(found.reads) \(found.writes) \(found.vip as Any)"]
        + found.problems.map { "\($0.code) \($0.isOutage)" }
        + status.nodes.map { "\(StopCheck(status).obstacle(toStopping: $0) == nil)" }
    }
    for message in ["", "has a full disk", StatusPhrase.superseded] {
      var status = state.status
      for index in status.nodes.indices {
        status.nodes[index].conditions = status.nodes[index].conditions.map {
          NodeCondition($0.code, message)
        }
      }
      #expect(judgment(status) == judgment(state.status))
    }
  }

  @Test("the node whose clock differs from the median is named, even if it reports")
  func clocks() {
    var status = healthyCluster()
    for index in 1...2 { status.nodes[index].details?.clockOffsetSeconds = 30 }
    #expect(
      ClusterAssessment(status).problems.map(\.description)
        == ["n1 has a clock that is 30 s behind its peers'"])
  }

  @Test("a learner's settings may differ")
  func learner() {
    var status = healthyCluster()
    status.nodes[2].memberStatus = .learner
    status.nodes[2].details?.profile = "wan"
    #expect(!ClusterAssessment(status).problems.contains { $0.code == .settingsDiffer })
  }

  @Test("a node must not stop if the quorum or an address depends on it")
  func stopping() {
    var status = healthyCluster()
    func mayStop() -> [Bool] {
      status.nodes.map { StopCheck(status).obstacle(toStopping: $0) == nil }
    }
    status.addresses?[0].hasStandby = false
    #expect(mayStop() == [true, false, true])
    status.report(.vipNoStandby, on: 1)
    #expect(mayStop() == [false, false, true])
    status = healthyCluster()
    status.canLose = 0
    status.report(.diskFull, on: 3)
    #expect(mayStop() == [false, false, true])
  }

  @Test("a removed node is told apart from a cluster without a leader")
  func removedNode() {
    var status = healthyCluster()
    status.loseLeader(unreachable: 1, 3)
    func pending() -> String { StopCheck(status).pendingRecovery(through: .zero) ?? "" }
    #expect(pending() == "the cluster has no leader")
    status.nodes[1].conditions = [NodeCondition(.rejected, "is rejected by node 1")]
    #expect(pending() == "node 2 is rejected by node 1")
    status.nodes[1].memberStatus = .nonMember
    #expect(pending().hasPrefix("node 2 is not a member (it was removed"))
  }

  @Test("bad links are attributed to the node that has the most, even if it does not respond")
  func slowLinks() {
    var status = healthyCluster()
    for index in 0..<2 { status.nodes[index].details?.slowLinks[NodeID(3)] = LinkProblem(.loss, 5) }
    #expect(
      ClusterAssessment(status).problems.map(\.description) == [
        "n3 has a bad network path to n1, n2: 5 % of the packets are lost",
        "if another voter fails, writes will wait for n3",
      ])
    (status.nodes[2].reachable, status.canLose) = (false, 0)
    #expect(ClusterAssessment(status).problems.map(\.code) == [.nodeUnreachable, .networkSlow])
  }

  @Test("every field of the process information survives the peers' format")
  func fields() throws {
    var details = NodeProcessInfo()
    for field in NodeInfoField.forPeers {
      let isLinks = field.name.description == "slow_links"
      field.write(&details, field.kind == .boolean ? "true" : isLinks ? "7=loss:5" : "7")
    }
    #expect(NodeInfoField.forPeers.allSatisfy { $0.read(details) != $0.read(NodeProcessInfo()) })
    let sent = Mirror(reflecting: details).children.filter { $0.label != "memberNames" }
    #expect(sent.count == NodeInfoField.forPeers.count)
    var writer = ByteWriter(capacity: 0)
    details.write(to: &writer)
    var reader = ByteReader(writer.bytes[...])
    #expect(try NodeProcessInfo(from: &reader) == details)
  }
}
