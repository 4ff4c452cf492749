import ClientProtocol
import RaftTypes
import Testing

@testable import ClusterAdmin
@testable import KeyValueClient
@testable import kvctl

@Suite("kvctl member")
struct MemberTests {
  private func membership(
    _ statuses: [UInt64: MemberStatus], joint: Bool = false, committed: Bool = true,
    leader: UInt64? = 1
  ) -> MembershipResponse {
    let members = statuses.sorted { $0.key < $1.key }.map { id, status in
      MembershipResponse.Member(
        id: NodeID(id), memberStatus: status, peerAddress: "p\(id):1", clientAddress: "c\(id):1",
        disk: DiskIncarnation(id), lag: status == .joining ? 1234 : 0,
        replaces: status == .joining ? NodeID(2) : nil)
    }
    return MembershipResponse(
      members: members, isJoint: joint, isCommitted: committed,
      leader: leader.map { NodeID($0) })
  }

  @Test("a join completes once the node votes in a committed, non-joint membership")
  func joinCompletes() {
    let waiter = MembershipChangeWaiter(node: NodeID(4), goal: .voter)
    #expect(waiter.state(membership([1: .voter, 4: .joining])) == .inProgress(lag: 1234))
    #expect(waiter.state(membership([1: .voter, 4: .voter])) == .completed)
    #expect(waiter.state(membership([1: .voter, 4: .voter], joint: true)) == .inProgress(lag: 0))
    #expect(
      waiter.state(membership([1: .voter, 4: .voter], committed: false)) == .inProgress(lag: 0))
  }

  @Test("a new member has left only when a leader says so")
  func departure() {
    let waiter = MembershipChangeWaiter(node: NodeID(4), goal: .voter)
    #expect(waiter.state(membership([1: .voter])) == .removed)
    #expect(waiter.state(membership([1: .voter], leader: nil)) == .inProgress(lag: nil))
    let removal = MembershipChangeWaiter(node: NodeID(4), goal: .nonMember)
    #expect(removal.state(membership([1: .voter])) == .completed)
    #expect(removal.state(membership([1: .voter, 4: .voter])) == .inProgress(lag: 0))
  }

  @Test("a node is admitted only with the expected ID, cluster and epoch")
  func admission() {
    let cluster = ClusterID(7, epoch: 2)
    func rejection(_ id: UInt64, _ own: ClusterID?) -> String? {
      MemberAdmission.rejection(
        NodeInfoResponse(
          id: NodeID(id), disk: DiskIncarnation(1), cluster: own, peerAddress: "p:1",
          pid: 1),
        wanted: NodeID(4), in: cluster)
    }
    #expect(rejection(4, nil) == nil)
    #expect(rejection(4, cluster) == nil)
    #expect(rejection(5, nil)?.contains("belongs to node 5") == true)
    #expect(rejection(4, ClusterID(8, epoch: 1))?.contains("another cluster") == true)
    #expect(rejection(4, ClusterID(7, epoch: 1))?.contains("epoch 1") == true)
    #expect(rejection(4, cluster.with(epochID: 9))?.contains("epoch 2 (ID 9)") == true)
  }

  @Test("after a failed transfer, a site switch starts with the next of its voters")
  func transferTargets() {
    let voters = [4, 5, 6].map { NodeID($0) }
    let plan = MembershipPlan.voters(voters)
    #expect(plan.transferTargets(afterFailures: 0) == voters)
    #expect(plan.transferTargets(afterFailures: 4) == [5, 6, 4].map { NodeID($0) })
  }

  @Test("a site switch promotes, then moves leadership, then demotes")
  func siteSwitch() {
    let plan = MembershipPlan.voters([NodeID(3), NodeID(4)])
    func step(_ statuses: [MemberStatus], leader: UInt64 = 1, joint: Bool = false)
      -> MembershipPlan.Step
    {
      let members = Dictionary(uniqueKeysWithValues: zip(UInt64(1)..., statuses))
      return plan.step(in: membership(members, joint: joint, leader: leader))
    }
    #expect(step([.voter, .voter, .learner, .learner]) == .promote(NodeID(3)))
    #expect(step([.voter, .voter, .joining, .learner]) == .wait)
    #expect(step([.voter, .voter, .voter, .learner], joint: true) == .wait)
    #expect(step([.voter, .voter, .voter, .voter]) == .transfer)
    #expect(step([.voter, .voter, .voter, .voter], leader: 4) == .demote(NodeID(2)))
    #expect(step([.learner, .learner, .voter, .voter], leader: 4) == .done)
  }

  @Test("members that are down leave first, or the live ones would lose their majority")
  func downFirst() {
    let five = membership([1: .voter, 2: .voter, 3: .voter, 4: .voter, 5: .voter])
    let down = [NodeID(3), NodeID(4)]
    #expect(MembershipPlan.trim(above: NodeID(3)).step(in: five, down: down) == .remove(NodeID(4)))
    #expect(MembershipPlan.voters([NodeID(1)]).step(in: five, down: down) == .demote(NodeID(3)))
  }

  @Test("trimming removes the highest ID first, and completes only with a leader")
  func trim() {
    let plan = MembershipPlan.trim(above: NodeID(1))
    #expect(plan.step(in: membership([1: .voter, 2: .voter, 3: .joining])) == .remove(NodeID(3)))
    #expect(plan.step(in: membership([1: .voter], leader: nil)) == .wait)
    #expect(plan.step(in: membership([1: .voter])) == .done)
  }

  @Test("the table shows statuses, replacements and a change in progress")
  func table() {
    let shown = MemberReport(
      membership: membership([1: .voter, 2: .voter, 4: .joining], joint: true), document: []
    ).lines
    #expect(shown[1].contains("voter, leads"))
    #expect(shown[3].contains("joining for n2") && shown[3].hasSuffix("1,234"))
    #expect(shown.last == "a membership change is in progress")
  }

  @Test("setup --learner on a voter fails at once, because it would never become one")
  func learnerOnVoter() throws {
    let failure = #expect(throws: CommandFailure.self) {
      try MachineSetup.goal(of: NodeID(2), currently: .voter, targetRole: .learner)
    }
    #expect(failure?.message.contains("kvctl member demote 2") == true)
    #expect(try MachineSetup.goal(of: NodeID(2), currently: nil, targetRole: .learner) == .learner)
    #expect(
      try MachineSetup.goal(of: NodeID(2), currently: .learner, targetRole: .voter) == .learner)
    #expect(try MachineSetup.goal(of: NodeID(2), currently: .voter, targetRole: .voter) == .voter)
  }
}
