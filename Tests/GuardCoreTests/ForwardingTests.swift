import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@testable import GuardCore

@Suite("Several load balancers, their modes and their backends")
struct ForwardingTests {
  private let harness: GuardHarness
  private var host: FakeHostNetwork { harness.host }

  init() throws { harness = try .service() }

  @Test("a claim installs one rule per step, and even a renewal opens no fence before the last")
  func steps() throws {
    _ = try harness.open(.forward((1...16).map { try GuardFixtures.balancer(port: $0) }))
    _ = try harness.claim(1, for: .seconds(1))
    host.advanceClock(Limits.probeTimeout)
    for count in 1...16 {
      let replies = try harness.renew(1, for: .seconds(1)) + harness.tick()
      #expect(host.rules.values.first?.forwarding.count == count)
      for isUp in [
        host.isServing, replies.contains(.claimed(Term(1))), !host.announcements.isEmpty,
      ] {
        #expect(isUp == (count == 16))
      }
    }
  }

  @Test("a source outside the group ends the channel")
  func foreignSource() throws {
    let rules = try [
      GuardFixtures.balancer(), GuardFixtures.balancer(port: 81, source: "10.77.0.1"),
    ]
    #expect(try harness.send(.forward(rules)).rejection.contains("the source 10.77.0.1"))
  }

  @Test("a standby reports local, distant and unroutable backends once")
  func observations() throws {
    _ = try harness.change { try $0.configure("10.88.0.1/16", on: 2) }
    let rules = try zip(["10.77.0.40", "10.88.0.1", "10.88.0.40", "10.99.0.40"], 80...).map {
      try GuardFixtures.balancer(to: $0, port: $1)
    }
    let seen = try (harness.send(.forward(rules)) + harness.tick()).backends
    #expect(seen.map(\.isLocal) == [false, true, false, false])
    #expect(seen.map(\.isOffSourceLink) == [false, false, true, false])
    #expect(seen.map { $0.problem != nil } == [false, false, false, true])
    #expect(harness.problem(.trafficPasses).contains("tcp/83"))
    #expect(try harness.advance(.seconds(3)).backends == [] && host.calls[.scan] == nil)
  }

  @Test("direct mode needs no IP forwarding, but the backend's MAC address")
  func direct() throws {
    var rule = try GuardFixtures.balancer()
    rule.isDirect = true
    (host.sysctls["net/ipv4/conf/eth0/forwarding"], host.blockedBackend) = (0, rule.targets[0])
    #expect(try harness.open(.forward([rule])).backends.map(\.problem) == ["no MAC address"])
    #expect(harness.isHealthy)
    host.blockedBackend = nil
    #expect(try harness.advance(.seconds(1)).backends.map(\.problem) == [nil])
    _ = try harness.open(.forward([rule, GuardFixtures.balancer(port: 81)]))
    #expect(harness.problem(.trafficPasses).contains("IP forwarding is off"))
  }
}
