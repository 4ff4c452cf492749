import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@testable import GuardCore

@Suite("Random requests, interference, failures and freezes")
struct RandomWalkTests {
  @Test("leave nothing open past a lease, and the guard heals afterwards")
  func randomWalks() throws {
    var completed = 0
    for seed in UInt64(0)..<300 {
      do {
        try walk(seed: seed)
        completed += 1
      } catch is AddressReleaseError {
        // The process exits, and has told nobody of a release.
      }
    }
    #expect(completed > 250)
  }

  private func walk(seed: UInt64) throws {
    var random = SeededRandom(seed: seed)
    let tier: GuardFencingTier = random.chance(1, in: 4) ? .lifetimeOnly("old") : .fence
    let harness = try GuardHarness(tier: tier, sendsHello: false, returnsReports: true)
    let host = harness.host
    harness.onRelease = { #expect(!$0.isServing, "seed \(seed)") }
    _ = try harness.open(GuardFixtures.serve())
    host.overrides = try GuardFixtures.overrides(2)
    var (latest, newest) = (host.clock, UInt64(0))
    for _ in 0..<200 {
      let span = TimeSpan.milliseconds(random.below(600))
      host.openLatency = random.chance(1, in: 20) ? .milliseconds(500) : .zero
      let step = random.below(14)
      if step < 4 { latest = max(latest, host.clock + span) }
      switch step {
      case 0, 1: _ = try harness.claim(max(newest, 1) - 1 + random.below(3), for: span)
      case 2, 3: _ = try harness.renew(newest, for: span)
      case 4: _ = try harness.send(.release(Term(newest)))
      case 5:
        let source = harness.reconciler.channels.all.first?.addresses.last?.description
        let ports = 80..<80 + UInt16(random.below(4))
        _ = try harness.send(
          .forward(ports.map { try GuardFixtures.balancer(port: $0, source: source) }))
      case 8:
        let others = ["10.77.0.101", "10.77.0.102"].filter { _ in random.chance(1, in: 2) }
        _ = try harness.send(GuardFixtures.update(others))
      case 9: _ = try harness.tick()
      case 6, 7: try interfere(with: harness, &random)
      default: _ = try harness.advance(span / 2)
      }
      #expect(host.fences.values.allSatisfy { $0 <= latest }, "seed \(seed)")
      if let term = harness.lease?.term.number {
        #expect(term >= newest, "seed \(seed)")
        newest = term
        let group = harness.reconciler.channels.all.flatMap(\.addresses)
        #expect(!host.isIntact || host.served.isSubset(of: group), "seed \(seed)")
      } else if host.isIntact || tier != .fence {
        #expect(!host.isServing, "seed \(seed)")
      }
    }
    (host.failing, host.failingCalls, host.openLatency) = ([], [], .zero)
    host.links[0].hasCarrier = true
    _ = try harness.send(.forward([])) + harness.advance(.seconds(4))
    #expect(harness.isHealthy && !host.rules.values.contains { $0.isFullFence }, "seed \(seed)")
    try harness.acquire(newest + 2, for: .seconds(1))
  }

  private func interfere(with harness: GuardHarness, _ random: inout SeededRandom) throws {
    let host = harness.host
    (host.failing, host.failingCalls, host.links[0].hasCarrier) = ([], [], true)
    let calls = FakeHostNetwork.Call.allCases
    switch random.below(8) {
    case 0: host.managed = [:]
    case 1: host.flushFences()
    case 2: host.links[0].hasCarrier = false
    case 3: host.failing = [[.opened, .closed, .added, .removed][Int(random.below(4))]]
    case 4: host.failingCalls = [calls[Int(random.below(UInt64(calls.count)))]]
    case 5: host.advanceClock(.milliseconds(random.below(1000)))
    case 6:
      _ = try harness.send(.releaseNotice([1]))
      try harness.reconnect(isDead: true)
      _ = try harness.send(GuardFixtures.serve())
    default: break
    }
    if random.chance(1, in: 2) { _ = harness.handle(.changed) }
  }
}
