import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@testable import GuardCore

@Suite("The guard handshake")
struct HandshakeTests {
  @Test("returns the tier and the MAC address, after both conditions")
  func ready() throws {
    for tier in [GuardFencingTier.fence, .lifetimeOnly("no nf_tables")] {
      let harness = try GuardHarness(tier: tier, sendsHello: false, returnsReports: true)
      let status = GuardedAddressStatus(tier: tier, hardware: try GuardFixtures.hardware(1))
      let kinds: [HostCondition.Kind] = [.addressUsable, .trafficPasses]
      let first = kinds.map { GuardReply.condition(.init($0, .isTrue, at: harness.host.clock)) }
      #expect(try harness.open(.hello(GuardFixtures.hello())) == first + [.ready([status])])
    }
  }

  @Test("never fences an address that other software still uses")
  func addressInUse() throws {
    let harness = try GuardHarness(sendsHello: false)
    try harness.host.configure("10.77.0.100/32", on: 2)
    let replies = try harness.open(.hello(GuardFixtures.hello()))
    #expect(harness.problem(.addressUsable).contains("already configured on eth1"))
    #expect(!replies.isReady && harness.host.rules.isEmpty && !harness.isClosed)
    #expect(try harness.change { $0.own.removeLast() }.isReady)
  }

  @Test("must come first and only once; requests outside a channel are ignored")
  func protocolOrder() throws {
    #expect(try GuardHarness(sendsHello: false).claim(1, for: .seconds(1)).isEmpty)
    let harness = try GuardHarness()
    try harness.acquire(1, for: .seconds(1))
    #expect(try harness.open(.hello(GuardFixtures.hello())).rejection.contains("duplicate"))
    #expect(try harness.open(.release(Term(1))).isEmpty)
    #expect(!harness.host.isServing && !harness.isClosed)
  }

  @Test("is limited by --vip-networks", arguments: [nil, [], ["10.9.0.0/24"], ["10.77.0.0/24"]])
  func vipNetworks(_ list: [String]?) throws {
    let harness = try GuardHarness(sendsHello: false) {
      $0.vipNetworks = try list?.map(GuardFixtures.network)
    }
    let replies = try harness.open(.hello(GuardFixtures.hello()))
    #expect(replies.isReady == (list == nil || list == ["10.77.0.0/24"]))
    #expect(replies.isReady || replies.rejection.contains("--vip-networks"))
  }

  @Test("rejects addresses and backends that are not permitted")
  func permissions() throws {
    for (request, text) in try [
      (GuardFixtures.serve(["192.0.2.1"]), "(--networks)"),
      (GuardFixtures.serve(), "already manages"),
      (.hello(GuardFixtures.hello(["10.77.0.9"])), "another kvnode"),
    ] {
      let harness = try GuardHarness(returnsReports: true)
      #expect(try harness.send(each: [.probe, request]).rejection.contains(text))
      try harness.acquire(1, for: .seconds(1))
    }
    let outside = GuardRequest.forward([try GuardFixtures.balancer(to: "192.0.2.1")])
    #expect(try GuardHarness.service().send(outside).rejection.contains("the backend 192.0.2.1"))
    #expect(try GuardHarness().send(outside).rejection.contains("only for service addresses"))
  }

  @Test("rejects other users, other processes, and too many sockets or channels")
  func connections() throws {
    let harness = try GuardHarness(sendsHello: false)
    harness.reconciler.connect(2, process: 7, user: 900)
    #expect(harness.takeReplies().rejection.contains("--uid"))
    #expect(try harness.send(each: [GuardFixtures.serve(["192.0.2.1"])], from: 2).isEmpty)
    harness.reconciler.connect(2, process: 9, user: 0)
    #expect(harness.takeReplies().rejection.contains("another kvnode"))
    for socket in 1...Limits.sockets {
      harness.reconciler.connect(socket + 1, process: 7, user: 0)
    }
    #expect(harness.takeReplies().count == 1)
    let many = try (0...Limits.channels).map { try GuardFixtures.serve(["fd00::1:\($0)"]) }
    #expect(try harness.send(each: many).count == 1)
  }

  @Test("a negative control has no fence, no lifetime and no probes")
  func negativeControl() throws {
    let harness = try GuardHarness { $0.enforcesLeases = false }
    _ = try harness.claim(1, for: .seconds(1)) + harness.advance(Limits.probeTimeout)
    harness.host.advanceClock(.seconds(3600))
    #expect(harness.host.isServing && harness.host.actions == [.added, .announced])
  }
}
