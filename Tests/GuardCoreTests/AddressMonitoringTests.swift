import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@testable import GuardCore

@Suite("Announcements and network events")
struct AddressMonitoringTests {
  /// The instants of announcements since the claim, in milliseconds, while the lease is renewed.
  private func announcements(_ harness: GuardHarness, during span: TimeSpan) throws -> [UInt64] {
    let start = harness.host.clock
    var times: [UInt64] = []
    while harness.host.clock < start + span {
      for reply in try harness.advance(.milliseconds(50))
        + harness.renew(1, for: .milliseconds(300))
      {
        if case .announced(_, let at) = reply { times.append(at.since(start).milliseconds) }
      }
    }
    return times
  }

  @Test("pitfall 62: announces at 0, 50 ms, 1.1, 2 and 5 s, then every 30 s")
  func schedule() throws {
    let harness = try GuardHarness()
    _ = try harness.claim(1, for: .milliseconds(300))
    let times = try announcements(harness, during: .seconds(70)).map { $0 - 5 }
    #expect(times == [0, 50, 1100, 2000, 5000, 35_000, 65_000])
  }

  @Test("announces on demand, in its own term only, and keeps to its schedule")
  func onDemand() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: .milliseconds(300))
    let at = harness.host.clock
    #expect(try harness.send(.announce(Term(1))) == [.announced(Term(1), at: at)])
    #expect(try harness.send(.announce(Term(2))).isEmpty)
    #expect(harness.lease?.announcements.burstAt == at + .milliseconds(50))
  }

  @Test("pitfall 66: a carrier that is lost ends the lease; another interface's does not")
  func carrier() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: .seconds(10))
    #expect(try harness.change { $0.links[1].hasCarrier = false }.isEmpty)
    _ = harness.host.takeActions()
    let replies = try harness.change { $0.links[0].hasCarrier = false }
    #expect(replies == [.lost(Term(1), .carrier)])
    #expect(harness.problem(.addressUsable).contains("link"))
    #expect(try harness.change { $0.links[0].hasCarrier = true }.isEmpty && harness.isHealthy)
    #expect(harness.host.takeActions() == [.closed, .removed])
  }

  @Test("a deleted interface ends the lease")
  func interfaceGone() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: .milliseconds(300))
    let replies = try harness.change { $0.links.removeFirst() }
    #expect(replies.first == .lost(Term(1), .carrier))
    #expect(harness.problem(.addressUsable).contains("interface eth0 does not exist"))
  }

  @Test("a removed address is restored and announced three times; then the guard pauses")
  func removed() throws {
    let harness = try GuardHarness.service()
    try harness.acquire(1, for: .seconds(10))
    for _ in 0..<3 {
      _ = try harness.change { $0.managed = [:] }
      #expect(harness.host.isServing)
      #expect(harness.host.takeActions().drop { $0 != .added }.contains(.announced))
    }
    #expect(try harness.change { $0.managed = [:] } == [.lost(Term(1), .deleted)])
    #expect(harness.problem(.addressUsable).contains("keeps removing"))
    _ = try harness.advance(.seconds(3))
    try harness.acquire(2, for: .seconds(1))
  }

  @Test("an address that is removed after the lease is not put back")
  func removedLate() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: .milliseconds(300))
    harness.host.advanceClock(.seconds(3))
    #expect(try harness.change { $0.managed = [:] } == [.lost(Term(1), .expired)])
    #expect(!harness.host.takeActions().contains(.added))
  }

  @Test("a host that cannot restore its nftables rules releases the address and reports why")
  func rulesNotRestored() throws {
    let (standby, holder) = (try GuardHarness(), try GuardHarness())
    try holder.acquire(1, for: .seconds(10))
    for harness in [standby, holder] {
      harness.host.failingCalls = [.install]
      harness.host.flushFences()
    }
    #expect(try standby.advance(.seconds(1)).isEmpty)
    let replies = try holder.advance(.seconds(1))
    #expect(replies.last == .lost(Term(1), .deleted))
    #expect([standby, holder].allSatisfy { $0.problem(.addressUsable).contains("no install") })
    #expect(!holder.host.isServing)
  }

  @Test("a holder never probes, even on request")
  func noProbes() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: .seconds(10))
    _ = try harness.send(.probe) + harness.send(.detect) + harness.advance(.seconds(5))
    #expect(!harness.host.takeActions().contains(.probed))
  }

  @Test("a guard that pauses between two announcements does not send the second after its lease")
  func pausedWhileAnnouncing() throws {
    let harness = try GuardHarness(hello: GuardFixtures.hello(["10.77.0.100", "10.77.0.101"]))
    try harness.acquire(1, for: .milliseconds(300))
    harness.host.onAction = { host, _ in host.advanceClock(.seconds(1)) }
    #expect(try harness.send(.announce(Term(1))).isEmpty)
    #expect(harness.host.takeActions() == [.announced])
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
      let replies = harness.handle(.claimed(address, by: hardware))
      reports += replies.filter { $0 == .conflict(address, hardware) }.count
      defenses += harness.host.takeActions().count { $0 == .announced }
      harness.host.advanceClock(.milliseconds(10))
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
      let replies = harness.handle(.claimed(address, by: hardware))
      #expect(replies.first == .conflict(address, hardware))
    }
  }

  @Test("a standby ignores the holder's frames")
  func follower() throws {
    let harness = try GuardHarness()
    let event = HostNetworkEvent.claimed(
      try GuardFixtures.interfaceAddress().address, by: try GuardFixtures.hardware(9))
    for _ in 0..<10 { #expect(harness.handle(event).isEmpty) }
    #expect(harness.host.takeActions().isEmpty)
  }

  @Test("only the holder sends tickle ACKs")
  func tickles() throws {
    let harness = try GuardHarness()
    let remote = try #require(IPAddress("10.77.0.200"))
    let flow = Flow(
      local: try GuardFixtures.interfaceAddress().address, localPort: 7379, remote: remote,
      remotePort: 9)
    _ = try harness.send(.tickle([flow]))
    #expect(harness.host.takeActions().isEmpty)
    try harness.acquire(1, for: .milliseconds(300))
    _ = try harness.send(.tickle([flow, flow]))
    _ = try harness.tick()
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
    try harness.acquire(1, for: .milliseconds(300))
    _ = harness.host.takeActions()
    _ = try harness.send(.tickle(flows))
    #expect(harness.host.takeActions().isEmpty, "kvnode's next message is read before any of it")
    var sent = 0
    for _ in 0..<8 {
      #expect(harness.reconciler.nextDeadline <= harness.host.now())
      _ = try harness.tick()
      for case .tickled(let count) in harness.host.takeActions() {
        #expect(count <= 64)
        sent += count
      }
    }
    #expect(sent == 512)
    _ = try harness.send(.release(Term(1)))
    try harness.acquire(2, for: .milliseconds(300))
    _ = harness.host.takeActions()
    _ = try harness.tick()
    #expect(!harness.host.takeActions().contains { if case .tickled = $0 { true } else { false } })
  }
}
