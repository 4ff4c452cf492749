import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@testable import GuardCore

@Suite("Many addresses")
struct ScaleTests {
  private func holder(groups: Int) throws -> GuardHarness {
    let harness = try GuardHarness(sendsHello: false, returnsReports: true)
    let hellos = try (0..<groups).map { group in
      GuardRequest.serve(try GuardFixtures.hello((1...256 / groups).map { "10.77.\($0).\(group)" }))
    }
    _ = try harness.send(each: hellos) + harness.tick()
    let claim = GuardRequest.claim(Term(1), until: harness.host.clock + .seconds(50))
    _ = try harness.send(each: hellos.map { _ in claim }) + harness.advance(Limits.probeTimeout)
    #expect(harness.host.served.count == 256)
    #expect(harness.host.takeActions().count { $0 == .opened } == 256 / Limits.addressesPerStep)
    return harness
  }

  @Test("share transactions and packets, and are removed in steps behind closed fences")
  func batches() throws {
    let harness = try holder(groups: 256)
    let until = harness.host.clock + .seconds(55)
    harness.packets = 0
    let replies = try harness.send(
      each: Array(repeating: .renew(Term(1), until: until), count: 256))
    #expect(replies == Array(repeating: .renewed(Term(1), until: until), count: 256))
    #expect(harness.host.takeActions() == [.opened] && harness.packets == 1)
    _ = try harness.send(each: Array(repeating: .release(Term(1)), count: 256))
    #expect(!harness.host.isServing && harness.host.actions.count == 2 + Limits.addressesPerStep)
    _ = try harness.advance(.zero)
    #expect(harness.host.managed.isEmpty)
  }

  @Test("are all announced at rest, with under 10 frames in any second", arguments: [32, 256])
  func frames(groups: Int) throws {
    let harness = try holder(groups: groups)
    let rest = harness.host.clock + .seconds(6)
    for _ in 0..<4 {
      let renewal = GuardRequest.renew(Term(1), until: harness.host.clock + .seconds(50))
      _ = try harness.send(each: Array(repeating: renewal, count: groups))
      _ = try harness.advance(.seconds(29))
    }
    let sent = harness.host.announcements.filter { $0.at > rest }
    #expect(Set(sent.map(\.address)).count == 256)
    #expect(zip(sent, sent.dropFirst(4)).allSatisfy { $1.at.since($0.at) > .seconds(1) })
  }

  @Test("are restored in short steps on a slow kernel")
  func timeSlices() throws {
    let harness = try holder(groups: 256)
    harness.host.onAction = { host, _ in host.advanceClock(.microseconds(200)) }
    harness.host.managed = [:]
    harness.host.advanceClock(HostCondition.reportInterval)
    for _ in 0..<200 {
      let start = harness.host.clock
      _ = try harness.tick()
      #expect(harness.host.clock.since(start) < .milliseconds(3))
    }
    #expect(harness.host.served.count == 256)
  }

  @Test("have their load balancers installed and removed in steps")
  func balancers() throws {
    let harness = try holder(groups: 32)
    var count: Int { harness.host.rules.values.count { !$0.forwarding.isEmpty } }
    for (request, expected) in [
      (GuardRequest.forward([try GuardFixtures.balancer()]), 32), (.close, 0),
    ] {
      _ = try harness.send(each: Array(repeating: request, count: 32))
      for _ in 0..<32 / Limits.balancersPerStep {
        let before = count
        _ = try harness.tick()
        #expect(abs(count - before) == Limits.balancersPerStep)
      }
      #expect(count == expected)
    }
  }

  @Test("a storm of events causes few observations")
  func eventStorm() throws {
    let harness = try GuardHarness()
    harness.host.calls = [:]
    for _ in 0..<1000 { _ = try harness.handle(.changed) + harness.advance(.milliseconds(1)) }
    #expect((20...23).contains(harness.host.calls[.observe] ?? 0))
  }
}
