import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@testable import AddressGuard

@Suite("Announcements and network events")
struct AddressMonitoringTests {
  /// The instants of announcements since the claim, in milliseconds, while the lease is renewed.
  private func announcements(_ harness: GuardHarness, during span: TimeSpan) throws -> [UInt64] {
    let start = harness.host.clock
    var times: [UInt64] = []
    while harness.host.clock < start + span {
      for reply in try harness.advance(GuardFixtures.ms(50))
        + harness.renew(1, for: GuardFixtures.ms(300))
      {
        if case .announced(_, let at) = reply { times.append(at.since(start).milliseconds) }
      }
    }
    return times
  }

  @Test("pitfall 62: announces at 0, 50 ms, 1.1, 2 and 5 s, then every 30 s")
  func schedule() throws {
    let harness = try GuardHarness()
    _ = try harness.claim(1, for: GuardFixtures.ms(300))
    let times = try announcements(harness, during: .seconds(70)).map { $0 - 5 }
    #expect(times == [0, 50, 1100, 2000, 5000, 35_000, 65_000])
  }

  @Test("announces on demand, in its own term only, and keeps to its schedule")
  func onDemand() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: GuardFixtures.ms(300))
    let at = harness.host.clock
    #expect(try harness.policy.receive(.announce(Term(1))) == [.announced(Term(1), at: at)])
    #expect(try harness.policy.receive(.announce(Term(2))).isEmpty)
    #expect(harness.policy.holding?.announceAt == at + GuardFixtures.ms(50))
  }

  @Test("carrier recovery is reported to kvnode, and announced only under a lease")
  func carrierBack() throws {
    let harness = try GuardHarness()
    #expect(try harness.policy.handle(.carrierRestored(interface: "eth0")) == [.carrier(true)])
    try harness.acquire(1, for: GuardFixtures.ms(300))
    #expect(try harness.policy.handle(.carrierRestored(interface: "eth1")).isEmpty)
    #expect(try harness.policy.handle(.carrierRestored(interface: "eth0")).count == 2)
    #expect(harness.host.takeActions() == [.announced])
  }

  @Test("pitfall 66: a carrier that is lost ends the lease; another interface's does not")
  func carrierLost() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: GuardFixtures.ms(300))
    #expect(try harness.policy.handle(.carrierLost(interface: "eth1")).isEmpty)
    #expect(
      try harness.policy.handle(.carrierLost(interface: "eth0")) == [
        .lost(Term(1), .carrier), .carrier(false),
      ])
    #expect(harness.host.takeActions() == [.closed, .removed])
  }

  @Test("a deleted interface ends the lease and requires a new handshake")
  func interfaceGone() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: GuardFixtures.ms(300))
    #expect(
      try harness.policy.handle(.interfaceGone("eth0"))
        == [.lost(Term(1), .carrier), .unusable("the interface eth0 no longer exists")])
  }

  @Test("a removed address is restored and announced; the third removal ends the lease")
  func removed() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: .seconds(10))
    let event = HostNetworkEvent.addressRemoved(try GuardFixtures.interfaceAddress().address)
    for _ in 0..<Limits.reassertions {
      harness.host.removeExternally()
      #expect(!harness.host.isServing)
      _ = try harness.policy.handle(event)
      #expect(harness.host.isServing)
      #expect(harness.host.takeActions() == [.kept, .announced])
    }
    harness.host.removeExternally()
    #expect(try harness.policy.handle(event) == [.lost(Term(1), .deleted)])
  }

  @Test("an address that is removed after the lease is not put back")
  func removedLate() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: GuardFixtures.ms(300))
    harness.host.advanceClock(.seconds(3))
    let event = HostNetworkEvent.addressRemoved(try GuardFixtures.interfaceAddress().address)
    #expect(try harness.policy.handle(event) == [.lost(Term(1), .expired)])
    #expect(!harness.host.takeActions().contains(.kept))
    #expect(try harness.policy.handle(event).isEmpty)
  }

  @Test("a host that cannot restore its nftables rules releases the address and reports why")
  func rulesNotRestored() throws {
    let (standby, holder) = (try GuardHarness(), try GuardHarness())
    try holder.acquire(1, for: .seconds(10))
    for harness in [standby, holder] { harness.host.restoreError = HostNetworkError("no memory") }
    #expect(try standby.advance(Limits.rulesCheck) == [.unusable("no memory")])
    let replies = try holder.advance(Limits.rulesCheck)
    #expect(replies.suffix(2) == [.lost(Term(1), .deleted), .unusable("no memory")])
    #expect(!holder.host.isServing)
  }

  @Test("the holder probes for conflicts at least every half second")
  func periodicProbes() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: .seconds(10))
    _ = try harness.advance(.seconds(5))
    #expect(harness.host.takeActions().filter { $0 == .probed }.count == 12)
  }

  @Test("pitfall 70: a conflict is reported once a second and defended once in ten")
  func conflictRateLimit() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: .seconds(60))
    let (address, hardware) = (
      try GuardFixtures.interfaceAddress().address, try GuardFixtures.hardware(9)
    )
    var (reports, defenses) = (0, 0)
    for _ in 0..<2000 {
      let replies = try harness.policy.handle(.claimed(address, by: hardware))
      reports += replies.filter { $0 == .conflict(address, hardware) }.count
      defenses += harness.host.takeActions().count { $0 == .announced }
      harness.host.advanceClock(GuardFixtures.ms(10))
      _ = try harness.renew(1, for: .seconds(60))
    }
    #expect(reports == 20 && defenses == 2)
    #expect(harness.host.isServing)
  }

  @Test("each new conflicting host is reported immediately")
  func conflictsPerHost() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: .seconds(60))
    let address = try GuardFixtures.interfaceAddress().address
    for number in UInt8(1)...4 {
      let hardware = try GuardFixtures.hardware(number)
      let replies = try harness.policy.handle(.claimed(address, by: hardware))
      #expect(replies.first == .conflict(address, hardware))
    }
  }

  @Test("a standby ignores the holder's frames")
  func follower() throws {
    let harness = try GuardHarness()
    let event = HostNetworkEvent.claimed(
      try GuardFixtures.interfaceAddress().address, by: try GuardFixtures.hardware(9))
    for _ in 0..<10 { #expect(try harness.policy.handle(event).isEmpty) }
    #expect(harness.host.takeActions().isEmpty)
  }

  @Test("only the holder sends tickle ACKs")
  func tickles() throws {
    let harness = try GuardHarness()
    let remote = try #require(IPAddress("10.77.0.200"))
    let flow = Flow(
      local: try GuardFixtures.interfaceAddress().address, localPort: 7379, remote: remote,
      remotePort: 9)
    _ = try harness.policy.receive(.tickle([flow]))
    #expect(harness.host.takeActions().isEmpty)
    try harness.acquire(1, for: GuardFixtures.ms(300))
    _ = try harness.policy.receive(.tickle([flow, flow]))
    _ = try harness.policy.tick()
    #expect(harness.host.takeActions() == [.tickled(2)])
  }

  @Test("tickle ACKs are sent in small batches and discarded on release")
  func manyTickles() throws {
    let harness = try GuardHarness()
    let remote = try #require(IPAddress("10.77.0.200"))
    let flows = try (1...1000).map { port in
      Flow(
        local: try GuardFixtures.interfaceAddress().address, localPort: 7379, remote: remote,
        remotePort: port)
    }
    try harness.acquire(1, for: GuardFixtures.ms(300))
    _ = harness.host.takeActions()
    _ = try harness.policy.receive(.tickle(flows))
    #expect(harness.host.takeActions().isEmpty, "kvnode's next message is read before any of it")
    var sent = 0
    for _ in 0..<8 {
      #expect(harness.policy.nextDeadline <= harness.host.now())
      _ = try harness.policy.tick()
      for case .tickled(let count) in harness.host.takeActions() {
        #expect(count <= 64)
        sent += count
      }
    }
    #expect(sent == 512)
    _ = try harness.policy.receive(.release(Term(1)))
    try harness.acquire(2, for: GuardFixtures.ms(300))
    _ = harness.host.takeActions()
    _ = try harness.policy.tick()
    #expect(!harness.host.takeActions().contains { if case .tickled = $0 { true } else { false } })
  }
}

@Suite("The guard handshake")
struct HandshakeTests {
  @Test("returns the fencing tier and the hardware address")
  func ready() throws {
    for tier in [GuardFencingTier.fence, .lifetimeOnly("no nf_tables")] {
      let harness = try GuardHarness(tier: tier, sendsHello: false)
      let status = GuardedAddressStatus(tier: tier, hardware: try GuardFixtures.hardware(1))
      #expect(try harness.policy.receive(.hello(GuardFixtures.hello())) == [.ready([status])])
    }
  }

  @Test("reports the reason for a failure and cleans up")
  func unusable() throws {
    let harness = try GuardHarness(sendsHello: false)
    harness.host.prepareError = HostNetworkError("no interface is called eth0")
    #expect(
      try harness.policy.receive(.hello(GuardFixtures.hello()))
        == [.unusable("no interface is called eth0")])
    #expect(harness.host.takeActions() == [.tornDown])
    harness.host.prepareError = nil
    guard case .ready = try harness.policy.receive(.hello(GuardFixtures.hello())).first else {
      Issue.record("the next kvnode is not welcome")
      return
    }
  }

  @Test("must come first and only once")
  func protocolOrder() throws {
    let harness = try GuardHarness(sendsHello: false)
    let early = try harness.policy.receive(.claim(Term(1), until: .distantFuture))
    #expect(early == [.unusable("protocol error: request received before the handshake")])
    _ = try harness.policy.receive(.hello(GuardFixtures.hello()))
    #expect(
      try harness.policy.receive(.hello(GuardFixtures.hello())) == [
        .unusable("protocol error: duplicate handshake")
      ])
  }
}
