import ClusterHealth
import RaftTypes
import Testing

@testable import ClientProtocol

/// Three healthy voters. Node 1 leads, and holds the VIP; node 2 holds a service address.
func healthyCluster() -> ClusterStatus {
  let nodes = (UInt64(1)...3).map { id in
    var node = NodeStatus(
      id: NodeID(id), pid: 1, clientAddress: "10.0.0.\(id):7379", peerAddress: "10.0.0.\(id):7380",
      role: id == 1 ? .leader : .follower, term: Term(3), lastIndex: LogIndex(9),
      commitIndex: LogIndex(9), appliedIndex: LogIndex(9), snapshotIndex: .zero, stateHash: 1,
      revision: Revision(9), keys: 4, diskBytes: 0, reachable: true)
    var details = NodeProcessInfo()
    (details.diskFreeBytes, details.certificateSecondsLeft) = (10 << 30, 15 * 86_400)
    (details.memoryBytes, details.memoryLimitBytes) = (50 << 20, 100 << 20)
    (details.profile, details.clockOffsetSeconds) = ("lan", 0)
    node.details = details
    return node
  }
  var status = ClusterStatus(
    cluster: ClusterID(1, epoch: 1), term: Term(3), leader: NodeID(1), revision: Revision(9),
    vip: VirtualAddressStatus(address: "10.0.0.9:7379", holder: NodeID(1)), nodes: nodes, canLose: 1
  )
  status.addresses = [
    AddressSummary(
      "10.0.0.80", name: "web", .init(.serving, standbys: [NodeID(3)]), holder: NodeID(2))
  ]
  return status
}

extension ClusterStatus {
  mutating func report(_ code: HealthCode, on ids: Int...) {
    for id in ids { nodes[id - 1].conditions.append(NodeCondition(code, "has \(code)")) }
  }

  mutating func loseLeader(unreachable: Int...) {
    (leader, canLose) = (nil, 0)
    vip?.holder = nil
    for id in unreachable { nodes[id - 1].reachable = false }
  }
}

/// A cluster with one thing wrong, and what its assessment must say.
struct AssessedState: Sendable, CustomTestStringConvertible {
  let cause: HealthCode
  let verdict: ClusterAssessment.Verdict
  let writes: ClusterAssessment.Availability
  let change: @Sendable (inout ClusterStatus) -> Void

  init(
    _ cause: HealthCode, _ verdict: ClusterAssessment.Verdict,
    writes: ClusterAssessment.Availability = .working,
    _ change: @escaping @Sendable (inout ClusterStatus) -> Void
  ) {
    (self.cause, self.verdict, self.writes, self.change) = (cause, verdict, writes, change)
  }

  var testDescription: String { "\(verdict) by \(cause)" }

  var status: ClusterStatus {
    var status = healthyCluster()
    change(&status)
    return status
  }

  static let outages: [Self] = [
    Self(.nodeUnreachable, .noQuorum, writes: .failing) { $0.loseLeader(unreachable: 1, 3) },
    Self(.peerUnreachable, .noQuorum, writes: .failing) {
      $0.loseLeader()
      $0.cutOff = [NodeID(1), NodeID(3)]
    },
    Self(.logCorrupt, .noLeader, writes: .failing) {
      $0.loseLeader()
      $0.report(.logCorrupt, on: 2)
    },
    // Nodes 1 and 2 are a majority of all three, but not of the old voters.
    Self(.nodeUnreachable, .noQuorum, writes: .unknown) {
      $0.jointVoters = [[NodeID(1), NodeID(3)], [NodeID(1), NodeID(2)]]
      $0.nodes[2].reachable = false
    },
    Self(.nodeUnreachable, .noLeader, writes: .unknown) { $0.nodes[0].reachable = false },
    Self(.superseded, .superseded, writes: .failing) {
      $0.loseLeader(unreachable: 2, 3)
      $0.report(.superseded, on: 1)
    },
    Self(.diskFull, .cannotWrite, writes: .failing) { $0.report(.diskFull, on: 1) },
    Self(.diskFull, .cannotWrite, writes: .failing) { $0.report(.diskFull, on: 2, 3) },
    Self(.diskHung, .cannotWrite, writes: .failing) { $0.report(.diskHung, on: 1, 3) },
    Self(.memoryFull, .writesLimited, writes: .limited) { $0.report(.memoryFull, on: 1) },
    Self(.certificateInvalid, .clientsRefused, writes: .failing) {
      $0.report(.certificateInvalid, on: 1)
    },
    Self(.certificateInvalid, .clientsRefused) { $0.report(.certificateInvalid, on: 2) },
    Self(.vipBlocked, .vipDown) { $0.report(.vipBlocked, on: 1) },
    Self(.vipLacking, .vipDown) {
      $0.vip?.holder = nil
      $0.report(.vipLacking, on: 1)
    },
    Self(.addressDown, .addressDown) {
      $0.report(.drained, on: 3)
      $0.addresses?[0].state = .down
    },
    // As seen from a witness, which has no VIP setting.
    Self(.vipLacking, .vipDown) {
      $0.vip = nil
      $0.report(.vipLacking, on: 1)
    },
    Self(.addressUnknown, .addressDown) { $0.addresses?[0].state = .unknown },
    Self(.addressDown, .addressDown) {
      $0.addresses = nil
      $0.report(.addressDown, on: 1)
    },
  ]

  static let warnings: [Self] = [
    Self(.nodeUnreachable, .degraded) { $0.nodes[2].reachable = false },
    Self(.linkDown, .degraded) {
      for index in 1...2 { $0.nodes[index].details?.uptimeSeconds = 60 }
      $0.nodes[1].details?.failedLinks = [NodeID(3)]
    },
    Self(.diskFull, .degraded) { $0.report(.diskFull, on: 2) },
    Self(.diskHung, .degraded) { $0.report(.diskHung, on: 1) },
    Self(.memoryFull, .degraded) { $0.report(.memoryFull, on: 2) },
    Self(.diskLow, .degraded) { $0.nodes[1].details?.diskFreeBytes = 300 << 20 },
    Self(.memoryLow, .degraded) { $0.nodes[1].details?.memoryBytes = 91 << 20 },
    Self(.certificateExpiring, .degraded) { $0.nodes[1].details?.certificateSecondsLeft = 86_400 },
    Self(.settingsDiffer, .degraded) { $0.nodes[1].details?.profile = "wan" },
    Self(.clockSkew, .degraded) { $0.nodes[1].details?.clockOffsetSeconds = -2 },
    Self(.stateDiffers, .degraded) { $0.nodes[1].stateHash = 2 },
    Self(.backendsDown, .degraded) { $0.addresses?[0].failedBackends = 1 },
    Self(.addressNoFailover, .degraded) { $0.addresses?[0].problem = "is pinned" },
  ]
}
