import ClientProtocol
import RaftTypes
import Testing

@testable import ClusterAdmin
@testable import KeyValueClient
@testable import kvctl

@Suite("kvctl member")
struct MemberTests {
  private func membership(
    _ standings: [UInt64: Standing], joint: Bool = false, committed: Bool = true,
    leader: UInt64? = 1
  ) -> MembershipAnswer {
    let members = standings.sorted { $0.key < $1.key }.map { id, standing in
      MembershipAnswer.Member(
        id: NodeID(id), standing: standing, peerAddress: "p\(id):1", clientAddress: "c\(id):1",
        disk: DiskIncarnation(id), lag: standing == .joining ? 1234 : 0,
        replaces: standing == .joining ? NodeID(2) : nil)
    }
    return MembershipAnswer(
      members: members, isJoint: joint, isCommitted: committed,
      leader: leader.map { NodeID($0) })
  }

  @Test("a new member has arrived when it is a voter and nothing is half done")
  func arrival() {
    let arrival = MemberArrival(node: NodeID(4), goal: .voter)
    #expect(arrival.step(membership([1: .voter, 4: .joining])) == .underWay(lag: 1234))
    #expect(arrival.step(membership([1: .voter, 4: .voter])) == .arrived)
    #expect(arrival.step(membership([1: .voter, 4: .voter], joint: true)) == .underWay(lag: 0))
    #expect(
      arrival.step(membership([1: .voter, 4: .voter], committed: false)) == .underWay(lag: 0))
  }

  @Test("a new member has left only when a leader says so")
  func departure() {
    let arrival = MemberArrival(node: NodeID(4), goal: .voter)
    #expect(arrival.step(membership([1: .voter])) == .left)
    #expect(arrival.step(membership([1: .voter], leader: nil)) == .underWay(lag: nil))
    let removal = MemberArrival(node: NodeID(4), goal: .stranger)
    #expect(removal.step(membership([1: .voter])) == .arrived)
    #expect(removal.step(membership([1: .voter, 4: .voter])) == .underWay(lag: 0))
  }

  @Test("only the node that is meant is added, on a disk that may be")
  func admission() {
    let cluster = ClusterID(7, epoch: 2)
    func refusal(_ id: UInt64, _ own: ClusterID?) -> String? {
      Admission.rejection(
        NodeAnswer(
          id: NodeID(id), disk: DiskIncarnation(1), cluster: own, peerAddress: "p:1",
          pid: 1),
        wanted: NodeID(4), in: cluster)
    }
    #expect(refusal(4, nil) == nil)
    #expect(refusal(4, cluster) == nil)
    #expect(refusal(5, nil)?.contains("belongs to node 5") == true)
    #expect(refusal(4, ClusterID(8, epoch: 1))?.contains("another cluster") == true)
    #expect(refusal(4, ClusterID(7, epoch: 1))?.contains("epoch 1") == true)
    #expect(refusal(4, cluster.with(epochID: 9))?.contains("epoch 2 (ID 9)") == true)
  }

  @Test("a site switch promotes, then moves leadership, then demotes")
  func siteSwitch() {
    let plan = MembershipPlan.voters([NodeID(3), NodeID(4)])
    func step(_ standings: [Standing], leader: UInt64 = 1, joint: Bool = false)
      -> MembershipPlan.Step
    {
      let members = Dictionary(uniqueKeysWithValues: zip(UInt64(1)..., standings))
      return plan.step(in: membership(members, joint: joint, leader: leader))
    }
    #expect(step([.voter, .voter, .learner, .learner]) == .promote(NodeID(3)))
    #expect(step([.voter, .voter, .joining, .learner]) == .wait)
    #expect(step([.voter, .voter, .voter, .learner], joint: true) == .wait)
    #expect(step([.voter, .voter, .voter, .voter]) == .transfer(to: NodeID(3)))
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

  @Test("trimming removes the highest ID first, and ends only on a leader's word")
  func trim() {
    let plan = MembershipPlan.trim(above: NodeID(1))
    #expect(plan.step(in: membership([1: .voter, 2: .voter, 3: .joining])) == .remove(NodeID(3)))
    #expect(plan.step(in: membership([1: .voter], leader: nil)) == .wait)
    #expect(plan.step(in: membership([1: .voter])) == .done)
  }

  @Test("the table shows standings, whom a new member replaces, and what is under way")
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
      try MachineSetup.goal(of: NodeID(2), currently: .voter, aim: .learner)
    }
    #expect(failure?.message.contains("kvctl member demote 2") == true)
    #expect(try MachineSetup.goal(of: NodeID(2), currently: nil, aim: .learner) == .learner)
    #expect(try MachineSetup.goal(of: NodeID(2), currently: .learner, aim: .voter) == .learner)
    #expect(try MachineSetup.goal(of: NodeID(2), currently: .voter, aim: .voter) == .voter)
  }
}
