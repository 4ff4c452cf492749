import AdminSupport
import ClientProtocol
import ClusterHealth
import RaftTypes
import Testing

@testable import ClusterAdmin

@Suite("The findings of doctor")
struct DiagnosisTests {
  private func status(unreachable: UInt64? = nil) -> ClusterStatus {
    let nodes = (UInt64(1)...3).map { id in
      NodeStatus(
        id: NodeID(id), pid: 1, clientAddress: "h\(id):1", peerAddress: "h\(id):2", role: .follower,
        term: Term(1), lastIndex: .zero, commitIndex: .zero, appliedIndex: .zero,
        snapshotIndex: .zero, stateHash: 0, revision: Revision(0), keys: 0, diskBytes: 0,
        reachable: id != unreachable)
    }
    return ClusterStatus(
      cluster: ClusterID(1, epoch: 1), term: Term(1), leader: NodeID(1), revision: Revision(0),
      vip: nil, nodes: nodes, canLose: 1)
  }

  private func path(_ from: UInt64, _ to: UInt64, _ code: HealthCode?) -> Diagnosis.Observation {
    .init(NodeID(from), HostCheck(HostCheck.peerPort, "to \(to)", failure: code, peer: NodeID(to)))
  }

  @Test("bad paths are one finding, about the node that they share")
  func sharedNode() {
    let paths: [(UInt64, UInt64)] = [(1, 2), (2, 1), (2, 3), (3, 2)]
    let findings = Diagnosis(status(), paths.map { path($0, $1, .networkSlow) }).findings
    #expect(findings.map(\.problem.node) == [NodeID(2)] && findings.first?.evidence.count == 4)
  }

  @Test("connections to a silent node are evidence, whether or not they succeed")
  func silentNode() {
    let checks = [path(1, 3, .portClosed), path(2, 3, nil), path(1, 2, nil)]
    let findings = Diagnosis(status(unreachable: 3), checks).findings
    #expect(findings.map(\.problem.code) == [.nodeUnreachable])
    #expect(findings.first?.evidence.map { $0.contains("frozen") } == [false, true])
  }

  @Test("a reporter whose own port is closed does not blame the node that it cannot hear")
  func closedReporter() {
    var view = status()
    view.cutOff = [NodeID(1), NodeID(3)]
    let closed: [(UInt64, UInt64)] = [(1, 2), (1, 3), (2, 3), (3, 2)]
    let checks = closed.map { path($0, $1, .portClosed) } + [path(2, 1, nil), path(3, 1, nil)]
    let findings = Diagnosis(view, checks).findings.filter { $0.problem.node != nil }
    #expect(findings.map(\.problem.node?.number) == [3, 2])
  }

  @Test("without a status, this machine's finding comes first")
  func localCause() {
    let check = HostCheck("configuration", "cannot start", failure: .configInvalid)
    let findings = Diagnosis(
      nil, statusError: CommandFailure("silence", status: .unavailable), [.init(NodeID(1), check)]
    ).findings
    #expect(findings.map(\.problem.code) == [.configInvalid, .noStatus])
    #expect(findings.allSatisfy { $0.problem.isOutage })
  }

  @Test("pinning everything is refused only for a node that may hold one of the addresses")
  func forcedPins() throws {
    var nodes = status().nodes
    let known = [("a", [NodeID(1), NodeID(2)]), ("b", [NodeID(3)]), ("c", [NodeID(1)])]
    func select(_ responding: [NodeStatus]) throws -> [String] {
      try ForcedPinSelection.select(known, on: NodeID(1), responding: responding)
    }
    #expect(try select([nodes[0], nodes[2]]) == ["a", "c"])
    #expect(throws: (any Error).self) { try select(nodes) }
    nodes[1].details = NodeProcessInfo()
    nodes[1].details?.servesNoAddresses = true
    #expect(try select(nodes) == ["a", "c"])
  }
}
