import Determinism
import GuardProtocol
import RaftTypes
import Testing
import UnitSupervision

struct UnitRunTests {
  private let lost = [GuardReply.lost(Term(1), .deleted)]

  @Test func anIdleHolderQueriesRarelyAndStaysKnown() {
    let node = SupervisorFixture.holder()
    node.host.requests = 0
    node.run(20_000)
    #expect(node.host.requests <= 12 && node.conditions.count >= 3 * 40)
    #expect(node.conditions.allSatisfy { $0.status == .isTrue })
  }

  @Test func failedQueriesAreUnknownAndEvictNobody() {
    let node = SupervisorFixture.holder()
    node.host.isResponding = false
    node.run(60_000)
    #expect(node[.unitActive]?.status == .unknown && node[.unitManageable]?.status == .unknown)
    node.host.isResponding = true
    node.run(500)
    #expect(node[.unitActive]?.status == .isTrue && node.replies == [])
  }

  @Test(arguments: [false, true]) func anInstantRestartIsUnknownOnce(hasNewProcess: Bool) {
    let node = SupervisorFixture.holder()
    if hasNewProcess { node.host.startMember() } else { node.host.member.invocation = "other" }
    node.run(2000)
    #expect(node.conditions.contains { $0.kind == .unitActive && $0.status == .unknown })
    #expect(node[.unitActive]?.status == .isTrue && node.replies == [])
  }

  @Test(arguments: [false, true]) func aRestartHasATimeLimit(isUpgrade: Bool) {
    let node = SupervisorFixture.holder()
    node.host.snapshot.isPackageManagerRunning = isUpgrade
    node.host.endMember(.inactive, job: isUpgrade ? nil : .start)
    node.run(32_000)
    #expect(node.replies == [] && node[.unitActive]?.status == .unknown)
    node.run(2000)
    #expect(node.replies == lost && node.failure == "db did not restart within 33 s")
  }

  @Test func aMemberThatCrashesUnderItsWrapperFailsAtOnce() {
    let node = SupervisorFixture.holder()
    node.host.endMember(.failed)
    node.run(300)
    #expect(node.replies == lost && node.failure == "db@main failed")
  }

  @Test(arguments: [UnitStatus.State.inactive, .deactivating, .awaitingRestart])
  func aStoppedMemberFailsAfterAShortGrace(state: UnitStatus.State) {
    let node = SupervisorFixture.holder()
    node.host.endMember(state)
    node.run(1400)
    #expect(node.replies == [])
    node.run(900)
    #expect(node.replies == lost && node.failure == "db@main stopped")
  }

  @Test(arguments: [1000, 40_000]) func onlyFrequentCrashesAreALoop(pause: Int) {
    let node = SupervisorFixture.holder()
    for _ in 0..<3 {
      #expect(node.replies == [])
      node.host.startMember()
      node.host.member.automaticRestarts += 1
      node.run(pause)
    }
    #expect(node.failure == (pause == 1000 ? "db@main keeps crashing" : nil))
  }

  @Test func aSlowStartIsRenewedUntilItsTimeLimit() {
    let node = SupervisorFixture.standby()
    node.host.startsAs = .activating
    for index in 0..<2 { node.host.snapshot.units[index].startTimeout = .seconds(20) }
    node.claim(Term(1))
    node.run(19_400)
    #expect(node.replies == [] && node.renewedUntil == node.now + .seconds(2))
    node.run(1000)
    #expect(node.replies == lost && node.failure == "db did not start within 20 s")
  }

  @Test func aWrapperThatStartsNothingHasFailed() {
    let node = SupervisorFixture.standby()
    (node.host.startsAs, node.host.snapshot.units[0].isOneshot) = (.inactive, true)
    node.claim(Term(1))
    node.run(100)
    #expect(node.replies == lost && node.failure == "db@main failed to start")
  }

  @Test(arguments: [10, 500]) func aRejectedStartIsRetriedAFewTimes(duration: Int) {
    let node = SupervisorFixture.standby()
    node.host.snapshot.jobError = "connection reset"
    node.claim(Term(1))
    node.run(duration)
    node.host.snapshot.jobError = nil
    node.run(500)
    #expect(node.replies == (duration == 10 ? [.claimed(Term(1))] : lost))
  }

  @Test func aUnitStartsOnlyIfItCanBeTrackedAndKilled() {
    let node = SupervisorFixture.standby()
    node.host.snapshot.needsReload = true
    node.run(2000)
    node.claim(Term(1))
    #expect(node[.unitManageable]?.status == .unknown && !node.host.isPermitted)
    node.host.snapshot.rejection = "masked"
    node.run(500)
    #expect(node[.unitManageable]?.status == .isFalse && !node.host.isPermitted)
    #expect(node.replies == [.refused(Term(1), .unavailable("masked"))])
  }

  @Test("a script without a daemon is a warning until one appears")
  func scriptWithoutDaemon() {
    let fixture = SupervisorFixture.holder()
    let processes = fixture.host.memberProcesses
    fixture.host.snapshot.units[0].runsToCompletion = true
    (fixture.host.member.mainProcess, fixture.host.memberProcesses) = (nil, [])
    fixture.run(4000)
    #expect(fixture[.unitManageable]?.reason.hasPrefix("db@main is active without") == true)
    fixture.host.memberProcesses = processes
    fixture.run(2000)
    #expect(fixture[.unitManageable]?.reason == "" && fixture.replies.isEmpty)
  }

  @Test(
    "an active unit fails when its daemon has gone, but not for a helper",
    arguments: [(false, 1, true), (true, 5, false), (true, 40, true)])
  func daemonWithoutMainProcess(isOneshot: Bool, seconds: Int, fails: Bool) {
    let fixture = SupervisorFixture.holder()
    (fixture.host.member.mainProcess, fixture.host.member.runsToCompletion) = (nil, isOneshot)
    fixture.run(2000 + seconds * 1000)
    fixture.host.memberProcesses = []
    fixture.run(3000)
    #expect(fixture.failure == (fails ? "db@main has no process left" : nil))
    #expect(fixture.replies == (fails ? [.lost(Term(1), .deleted)] : []))
  }
}
