import ClientProtocol
import Determinism
import NetworkTypes
import RaftTypes
import Testing

@testable import AddressOwnership

@Suite("Service address scheduler")
struct ServiceAddressSchedulerTests {
  private let cluster = AddressClusterView(leader: NodeID(1), members: [NodeID(1), NodeID(2)])

  @Test(
    "a cluster's first address waits for its preferred node, and not for ever",
    arguments: [true, false])
  func preferred(isPresent: Bool) {
    let address = IPAddress(bytes: [10, 0, 0, 1]) ?? .unspecified(.v4)
    var service = ServiceAddress(address, name: "web", policy: .spread)
    service.nodes = [NodeID(2), NodeID(1)]
    let entries = [ServiceAddressEntry(service)]
    let times = ServiceAddressTiming(
      maxElectionTimeout: .milliseconds(600), heartbeat: .milliseconds(50))
    var report = AddressCandidateReport(runID: 1, releaseDelay: times.sublease)
    report.health[address] = ServiceHealth(.healthy)
    var scheduler = ServiceAddressScheduler(times)
    scheduler.becomeLeader(Term(1), at: Instant(nanoseconds: 0))

    var now = Instant(nanoseconds: 60_000_000_000)
    _ = scheduler.handleReport(report, from: NodeID(1), entries, at: now)
    let early = scheduler.decide(entries, cluster, at: now)
    #expect(early.isEmpty)

    let node = NodeID(isPresent ? 2 : 1)
    if !isPresent { now = now + times.reportTimeout }
    _ = scheduler.handleReport(report, from: node, entries, at: now)
    let late = scheduler.decide(entries, cluster, at: now)
    let assignment = ServiceAddressOperation.Assignment(
      node: node, runID: 1, releaseDelay: times.sublease, reason: .free)
    #expect(late == [ServiceAddressOperation.pass(address, over: nil, next: assignment)])
  }

  @Test("a node gets no second address of a pool while the first is on its way through the log")
  func pendingAssignment() {
    let addresses = (1...2).compactMap { IPAddress(bytes: [10, 0, 0, $0]) }
    let entries = addresses.map {
      ServiceAddressEntry(ServiceAddress($0, name: "db", policy: .pool))
    }
    let times = ServiceAddressTiming(
      maxElectionTimeout: .milliseconds(600), heartbeat: .milliseconds(50))
    var report = AddressCandidateReport(runID: 1, releaseDelay: times.sublease)
    for address in addresses { report.health[address] = ServiceHealth(.healthy) }
    var scheduler = ServiceAddressScheduler(times)
    scheduler.becomeLeader(Term(1), at: Instant(nanoseconds: 0))

    let now = Instant(nanoseconds: 60_000_000_000)
    for (address, node) in zip(addresses, [NodeID(2), NodeID(1)]) {
      _ = scheduler.handleReport(report, from: node, entries, at: now)
      let decided = scheduler.decide(entries, cluster, at: now)
      let assignment = ServiceAddressOperation.Assignment(
        node: node, runID: 1, releaseDelay: times.sublease, reason: .free)
      #expect(decided == [ServiceAddressOperation.pass(address, over: nil, next: assignment)])
    }
  }

  @Test("an assignment that an earlier leader recalled is replaced, even without a release")
  func recalledByEarlierLeader() throws {
    var leader = SchedulerHarness { $0.nodes = [NodeID(1)] }
    leader.run(seconds: 1)
    let readBack = try #require(leader.entries[0].hold)
    leader.entries[0].hold?.isRevoked = true
    leader.editReport = { _, report in report.released = [] }
    leader.scheduler.becomeLeader(Term(2), at: leader.now)
    leader.commit()
    leader.run(seconds: 1)
    #expect(leader.entries[0].hold?.number == readBack.number, "its lease may still be running")
    leader.run(seconds: 2)
    let hold = try #require(leader.entries[0].hold)
    #expect(hold.node == readBack.node && hold.number > readBack.number && !hold.isRevoked)
  }

  @Test("a new term cancels the wakeup of the previous one, even without a step-down")
  func reelection() throws {
    var leader = SchedulerHarness()
    leader.run(seconds: 1)
    leader.scheduler.becomeLeader(Term(1), at: leader.now)
    try #require(leader.scheduler.nextDeadline < .distantFuture, "the same term keeps it")
    leader.scheduler.becomeLeader(Term(2), at: leader.now)
    #expect(leader.scheduler.nextDeadline == .distantFuture)
    #expect(leader.scheduler.isDue(at: leader.now))
  }
}
