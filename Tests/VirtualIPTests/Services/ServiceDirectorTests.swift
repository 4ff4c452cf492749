import ClientProtocol
import Determinism
import NetworkTypes
import RaftTypes
import Testing

@testable import VirtualIP

@Suite("The leader's part in service addresses")
struct ServiceDirectorTests {
  @Test(
    "a cluster's first address waits for its preferred node, and not for ever",
    arguments: [true, false])
  func preferred(isThere: Bool) {
    let address = IPAddress(bytes: [10, 0, 0, 1]) ?? .unspecified(.v4)
    var service = ServiceAddress(address, name: "web", policy: .spread)
    service.nodes = [NodeID(2), NodeID(1)]
    let entries = [ServiceEntry(service)]
    let times = ServiceTimes(electionMost: .milliseconds(600), heartbeat: .milliseconds(50))
    var report = CandidateReport(life: 1, linger: times.sublease)
    report.health[address] = ServiceHealth(.healthy)
    var director = ServiceDirector(times)
    director.lead(Term(1), at: Instant(nanoseconds: 0))

    var now = Instant(nanoseconds: 60_000_000_000)
    _ = director.take(report, from: NodeID(1), entries, at: now)
    let early = director.decide(entries, drained: [], leader: NodeID(1), at: now)
    #expect(early.isEmpty)

    let node = NodeID(isThere ? 2 : 1)
    if !isThere { now = now + times.silence }
    _ = director.take(report, from: node, entries, at: now)
    let late = director.decide(entries, drained: [], leader: NodeID(1), at: now)
    let turn = ServiceOperation.Turn(node: node, life: 1, linger: times.sublease, reason: .free)
    #expect(late == [ServiceOperation.pass(address, over: nil, next: turn)])
  }

  @Test("a node gets no second address of a pool while the first is on its way through the log")
  func underWay() {
    let addresses = (1...2).compactMap { IPAddress(bytes: [10, 0, 0, $0]) }
    let entries = addresses.map { ServiceEntry(ServiceAddress($0, name: "db", policy: .pool)) }
    let times = ServiceTimes(electionMost: .milliseconds(600), heartbeat: .milliseconds(50))
    var report = CandidateReport(life: 1, linger: times.sublease)
    for address in addresses { report.health[address] = ServiceHealth(.healthy) }
    var director = ServiceDirector(times)
    director.lead(Term(1), at: Instant(nanoseconds: 0))

    let now = Instant(nanoseconds: 60_000_000_000)
    for (address, node) in zip(addresses, [NodeID(2), NodeID(1)]) {
      _ = director.take(report, from: node, entries, at: now)
      let decided = director.decide(entries, drained: [], leader: NodeID(1), at: now)
      let turn = ServiceOperation.Turn(node: node, life: 1, linger: times.sublease, reason: .free)
      #expect(decided == [ServiceOperation.pass(address, over: nil, next: turn)])
    }
  }
}
