import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@testable import GuardCore

@Suite("A guest on the host")
struct GuestTests {
  private let address: IPAddress
  private let other: HardwareAddress

  init() throws {
    (address, other) = (
      try #require(IPAddress(GuardFixtures.address)), try GuardFixtures.hardware(9)
    )
  }

  private func pass(_ seconds: Int, on harness: GuardHarness) throws {
    for _ in 0..<seconds { _ = try harness.advance(.seconds(1)) }
  }

  @Test("a standby has no fence, even when another program adds the address")
  func standby() throws {
    let harness = try GuardHarness.service()
    #expect(harness.isHealthy && harness.host.rules.isEmpty)
    _ = try harness.change { try $0.configure("\(address)/32", on: 1) }
    #expect(!harness.isHealthy && harness.host.rules.isEmpty)
  }

  @Test("a former holder keeps its fence until another host has answered for minutes")
  func formerHolder() throws {
    let harness = try GuardHarness.service()
    try harness.acquire(1, for: .seconds(1))
    try pass(600, on: harness)
    #expect(harness.host.purged == [address])
    #expect(harness.host.rules[address]?.isFullFence == false, "time alone removes nothing")
    // The long gap starts the wait again.
    for gap in [30, 110, 60, 59, 1] {
      _ = harness.handle(.claimed(address, by: other))
      try pass(gap, on: harness)
      #expect(harness.host.rules[address] != nil)
    }
    _ = harness.handle(.claimed(address, by: other))
    try pass(1, on: harness)
    #expect(harness.host.rules.isEmpty)
  }

  @Test("strict connection tracking is a warning")
  func strictTracking() throws {
    let harness = try GuardHarness.service(backend: "10.77.0.201")
    _ = try harness.change { $0.sysctls["net/netfilter/nf_conntrack_tcp_loose"] = 0 }
    #expect(harness.isHealthy)
    #expect(harness.conditions[.trafficPasses]?.reason.contains("tcp_loose") == true)
  }

  @Test("without root's consent, direct mode forwards nothing and local backends have a problem")
  func consent() throws {
    let harness = try GuardHarness(sendsHello: false, returnsReports: true) {
      ($0.allowsDirectMode, $0.allowsLocalRegistrations) = (false, false)
    }
    _ = try harness.open(GuardFixtures.serve([GuardFixtures.address]))
    let local = try harness.open(.forward([GuardFixtures.balancer(to: "10.77.0.1")])).backends
    #expect(local.first?.problem?.contains("--local-backends") == true)
    var rule = try GuardFixtures.balancer(to: "10.77.0.201")
    rule.isDirect = true
    #expect(
      try harness.open(.forward([rule])).backends.first?.problem?.contains("--balancer") == true)
    try harness.acquire(1, for: .seconds(5))
    #expect(harness.host.rules[address]?.forwarding.map(\.buckets) == [[]])
  }

  /// Runs one check, in which the listed hosts answer.
  private func checkPath(_ harness: GuardHarness, answering: [IPAddress]) throws -> PathObservation?
  {
    var replies = try harness.send(.checkPath)
    for _ in 0..<30 {
      let known = harness.host.solicited.count
      replies += try harness.advance(.milliseconds(100))
      for request in harness.host.solicited[known...] where answering.contains(request.address) {
        replies += harness.handle(.answered(request.address, by: other))
      }
      // An announcement shows only that the holder can send.
      replies += harness.handle(.claimed(address, by: other))
    }
    return replies.compactMap { if case .path(let found) = $0 { found } else { nil } }.first
  }

  @Test("an answer on one of a group's networks says nothing about the other")
  func pathsOfGroup() throws {
    let harness = try GuardHarness(sendsHello: false, returnsReports: true)
    try harness.host.configure("10.78.0.1/16", on: 2)
    let (second, neighbor) = try (GuardFixtures.ip("10.78.0.80"), GuardFixtures.ip("10.78.0.7"))
    _ = try harness.open(GuardFixtures.serve([GuardFixtures.address, "\(second)"]))
    harness.host.neighbors = [(neighbor, try GuardFixtures.hardware(7))]
    for (answering, isValid) in [([address], false), ([address, neighbor], true)] {
      #expect(
        try checkPath(harness, answering: answering)
          == PathObservation(unanswered: [second], reachesNetwork: isValid, hasGateway: false))
    }
  }

  @Test("a silent address is blamed only if another host answers")
  func paths() throws {
    let harness = try GuardHarness.service()
    let (gateway, neighbor) = try (
      #require(IPAddress("10.77.0.254")), #require(IPAddress("10.77.0.7"))
    )
    harness.host.defaultRoute = DefaultRoute(link: 1, gateway: gateway)
    harness.host.neighbors = [(neighbor, try GuardFixtures.hardware(7))]
    for answering in [[address, gateway], [address], [gateway], [neighbor], []] {
      let expected = PathObservation(
        unanswered: answering.contains(address) ? [] : [address],
        reachesNetwork: !answering.isEmpty,
        hasGateway: answering.contains(gateway))
      #expect(try checkPath(harness, answering: answering) == expected, "\(answering)")
    }
    harness.host.solicited = []
    _ = try checkPath(harness, answering: [address, gateway])
    #expect(
      harness.host.solicited.map(\.destination) == [other, other], "nothing is broadcast at rest")
    harness.host.defaultRoute = nil
    #expect(try checkPath(harness, answering: [address])?.hasGateway == false)
  }
}
