import Determinism
import GuardProtocol
import RaftTypes
import Testing
import UnitSupervision

struct UnitStopTests {
  @Test func takingControlWaitsForProcessesThatSystemdLeavesBehind() {
    let node = SupervisorFixture()
    node.host.startMember()
    node.host.lingersAs = .inactive
    node.handshake()
    node.run(2400)
    #expect(node.replies == [] && node.host.memberProcesses == [101])
    #expect(node[.unitContained]?.status == .isFalse)
    #expect(
      node[.unitContained].map { node.now.since($0.observedAt) <= .milliseconds(500) } == true)
    node.run(200)
    #expect(node.replies == [.ready([])] && node[.unitContained]?.status == .isTrue)
  }

  @Test(arguments: [2, 9]) func aNewStopTimeoutAppliesToTheNextStop(seconds: Int) {
    let node = SupervisorFixture.holder()
    let processes = node.host.memberProcesses
    node.send(.update(node.hello(stopSeconds: UInt8(seconds))))
    node.run(1000)
    #expect(node.replies == [.updated(rejection: nil)])
    node.host.lingersAs = .deactivating
    node.send(.release(Term(1)))
    node.send(.update(node.hello(stopSeconds: 60)))
    #expect(node.replies.last == .updated(rejection: "db is stopping"))
    node.run(seconds * 1000 - 600)
    #expect(node.host.memberProcesses == processes)
    #expect(node.supervisor.watchdogTimeout(at: node.now) == .milliseconds(200))
    node.run(150)
    #expect(node.host.memberProcesses == [])
  }

  @Test func aProcessSpawnedAfterTheKillDiesByTheDeadline() {
    let node = SupervisorFixture.holder()
    node.host.lingersAs = .deactivating
    node.send(.release(Term(1)))
    node.run(2550)
    #expect(node.host.memberProcesses == [] && node.replies == [])
    node.host.memberProcesses = [200]
    node.run(100)
    #expect(node.host.memberProcesses == [200])
    node.run(200)
    #expect(node.host.memberProcesses == [])
    node.host.lingersAs = nil
    node.run(100)
    #expect(node.replies == [.released(Term(1))])
  }

  @Test func anExpiredLeaseKillsWithoutSystemdButConfirmsOnlyWithIt() {
    let node = SupervisorFixture.holder()
    (node.renewing, node.host.isResponding) = (nil, false)
    node.run(4600)
    #expect(node.host.memberProcesses == [] && !node.host.isPermitted)
    node.run(5000)
    #expect(node.replies == [])
    node.host.isResponding = true
    node.run(500)
    #expect(node.replies == [.lost(Term(1), .expired)])
  }

  @Test func aResumedHostKillsAtOnceAndIgnoresALateRenewal() {
    let node = SupervisorFixture.holder()
    (node.now, node.renewedUntil) = (node.now + .seconds(5), nil)
    node.send(.renew(Term(1), until: node.now + .seconds(2)))
    #expect(node.host.memberProcesses == [] && node.renewedUntil == nil)
  }

  @Test func aSnapshotFromBeforeTheStopConfirmsNothing() {
    let node = SupervisorFixture.standby()
    node.claim(Term(1))
    node.send(.release(Term(1)))
    node.host.pending = nil
    node.supervisor.complete(node.host.snapshot, at: node.now)
    node.step()
    #expect(node.replies == [] && node.host.pending == .stop(["db", "db@main"]))
  }

  @Test(
    arguments: [([101], "db@main (PID 101)"), (nil, "db@main (its cgroup")] as [([Int32]?, String)])
  func survivorsAreNamedAndBlockAClaim(processes: [Int32]?, start: String) throws {
    let node = SupervisorFixture.holder()
    (node.host.lingersAs, node.host.isKillable) = (.failed, false)
    node.host.memberProcesses = processes
    node.send(.release(Term(1)))
    node.run(4000)
    node.claim(Term(2))
    let contained = try #require(node[.unitContained])
    #expect(contained.status == .isFalse && contained.reason.hasPrefix(start))
    #expect(node.replies == [.refused(Term(2), .unavailable(contained.reason))])
  }

  @Test func aClaimDuringAStopWaitsForIt() {
    let node = SupervisorFixture.holder()
    node.host.lingersAs = .inactive
    node.send(.release(Term(1)))
    node.claim(Term(2))
    node.run(2000)
    #expect(!node.host.isPermitted)
    node.run(1000)
    #expect(node.replies == [.released(Term(1)), .claimed(Term(2))])
  }

  @Test func aMemberOnAStandbyIsReportedAndStopped() {
    let node = SupervisorFixture.standby()
    node.conditions = []
    node.host.startMember()
    node.run(300)
    #expect(node.conditions.contains { $0.kind == .unitContained && $0.status == .isFalse })
    #expect(node.host.memberProcesses == [] && node[.unitContained]?.status == .isTrue)
  }

  @Test func closingStopsFirstAndTheWatchdogCoversTheDeadline() {
    let node = SupervisorFixture.holder()
    node.host.lingersAs = .inactive
    node.send(.close)
    let deadline = node.now + .seconds(3)
    for _ in 0..<25 {
      let latest = node.now + node.supervisor.watchdogTimeout(at: node.now) + .milliseconds(250)
      #expect(latest < deadline && !node.supervisor.isFinished)
      node.run(100)
    }
    node.run(20)
    #expect(node.supervisor.isFinished && node.host.memberProcesses == [])
  }
}
