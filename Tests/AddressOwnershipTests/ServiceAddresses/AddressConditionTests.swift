import ClientProtocol
import Determinism
import NetworkTypes
import RaftTypes
import Testing

@testable import AddressOwnership

@Suite("The condition of a service address")
struct AddressConditionTests {
  private var leader = SchedulerHarness { $0.nodes = [NodeID(1), NodeID(2)] }

  init() { leader.run(seconds: 1) }

  @Test("a standby is a node that would take over")
  func standbys() {
    #expect(leader.condition == .init(.serving, standbys: [NodeID(2)]))
    let changes: [(String, (inout SchedulerHarness) -> Void)] = [
      ("stopped reporting", { $0.powerOff(2) }),
      ("unknown (probing)", { $0.health[2] = ServiceHealth(.unknown, "probing") }),
      ("failing (503)", { $0.health[2] = ServiceHealth(.failing, "503") }),
      ("drained", { $0.cluster.drained = [NodeID(2)] }),
      ("no quorum", { $0.cluster.essential = [NodeID(1)] }),
    ]
    for (cause, change) in changes {
      var leader = leader
      change(&leader)
      leader.run(seconds: 1)
      #expect(leader.condition.state == .serving && leader.condition.standbys == [], "\(cause)")
      #expect(leader.condition.problem.hasPrefix("has no standby"), "\(cause)")
      #expect(leader.condition.problem.contains(cause) && leader.overview.lines[0].mayFail == 0)
    }
  }

  @Test("a pool with one spare node tolerates one failure")
  func pool() {
    var leader = SchedulerHarness(count: 2) { $0.policy = .pool }
    leader.cluster.spareVoters = 2
    leader.run(seconds: 1)
    #expect(leader.condition.standbys == [NodeID(3)] && leader.overview.lines[0].mayFail == 1)
  }

  @Test("with follow, a node that fails the check is no standby, and no cause for a warning")
  mutating func follow() {
    leader.entries[0].service.policy = .follow
    leader.health[2] = ServiceHealth(.failing, "replica")
    leader.run(seconds: 1)
    #expect(leader.condition == .init(.serving))
  }

  @Test("a holder is unknown after an election, and when its report is stale")
  mutating func unknown() {
    leader.scheduler.becomeLeader(Term(2), at: leader.now)
    #expect(leader.condition.state == .unknown && leader.condition.standbys.isEmpty)
    leader.run(seconds: 1)
    #expect(leader.condition.state == .serving)
    leader.powerOff(1)
    leader.run(seconds: 1)
    #expect(leader.condition.state == .unknown)
    #expect(leader.overview.candidates[0].health.values.map(\.state) == [.unknown])
  }

  @Test("downtime counts from the last healthy report, not from the move")
  mutating func downtime() {
    #expect(leader.holder == 1 && leader.entries[0].hold?.downtime == nil)
    (leader.health[1], leader.health[2]) = (ServiceHealth(.failing), ServiceHealth(.failing))
    leader.run(seconds: 5)
    #expect(leader.condition.state == .down)
    leader.health[2] = ServiceHealth(.healthy)
    leader.run(seconds: 1)
    #expect(leader.entries[0].hold?.downtime == .milliseconds(5200))
  }

  @Test("a changed remark does not rerun placement, but a changed state does")
  mutating func remarks() {
    for state in [ServiceHealth.State.healthy, .failing] {
      leader.health[1] = ServiceHealth(state, "2 of 3 backends active")
      leader.report(from: NodeID(1))
      #expect(leader.scheduler.isDue(at: leader.now) == (state == .failing))
    }
  }
}
