import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@testable import AddressGuard

@Suite("A lease")
struct LeaseTests {
  @Test("expiry closes the fence, removes the address and notifies kvnode")
  func expiry() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: GuardFixtures.ms(300))
    #expect(
      try harness.advance(GuardFixtures.ms(294)).allSatisfy { $0 != .lost(Term(1), .expired) })
    #expect(harness.host.isServing)
    _ = harness.host.takeActions()
    harness.host.advanceClock(GuardFixtures.ms(1))
    #expect(!harness.host.isServing, "the kernel alone must have ended it")
    #expect(try harness.policy.tick() == [.lost(Term(1), .expired)])
    #expect(harness.host.takeActions() == [.closed, .removed])
  }

  @Test("goes on as long as it is renewed: a hundred renewals of the same length")
  func renewals() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: GuardFixtures.ms(300))
    for _ in 0..<100 {
      let replies =
        try harness.advance(GuardFixtures.ms(50)) + harness.renew(1, for: GuardFixtures.ms(300))
      #expect(!replies.contains(.lost(Term(1), .expired)))
      #expect(harness.host.isServing)
    }
  }

  @Test("the kernel's lifetime is renewed at every third of it, not at every renewal")
  func lifetime() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: GuardFixtures.ms(300))
    for _ in 0..<120 {
      _ = try harness.advance(GuardFixtures.ms(50)) + harness.renew(1, for: GuardFixtures.ms(300))
      #expect(harness.host.isServing)
    }
    // A refresh is due every third of the 2 s lifetime. With 50 ms rounds that is every 700 ms, or
    // 8 times in 6 s.
    #expect(harness.host.takeActions().filter { $0 == .kept }.count == 8)
  }

  @Test("a renewal of another term, or of no later end, changes nothing")
  func ignoredRenewals() throws {
    let harness = try GuardHarness()
    try harness.acquire(2, for: GuardFixtures.ms(300))
    let until = harness.policy.holding?.until
    #expect(try harness.renew(1, for: GuardFixtures.ms(900)).isEmpty)
    #expect(try harness.renew(3, for: GuardFixtures.ms(900)).isEmpty)
    #expect(try harness.renew(2, for: GuardFixtures.ms(100)).isEmpty)
    #expect(harness.policy.holding?.until == until)
    #expect(harness.host.takeActions().isEmpty)
  }

  @Test("a renewal when nothing is held opens nothing")
  func renewalWithoutLease() throws {
    let harness = try GuardHarness()
    #expect(try harness.renew(1, for: GuardFixtures.ms(300)).isEmpty)
    #expect(harness.host.takeActions().isEmpty && !harness.host.isServing)
  }

  @Test("pitfall 64: a renewal that expired in the queue has no effect")
  func staleRenewal() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: GuardFixtures.ms(300))
    let end = harness.host.clock + GuardFixtures.ms(400)
    // The guard is frozen for a second while the renewal waits in the socket.
    harness.host.advanceClock(.seconds(1))
    #expect(try harness.policy.receive(.renew(Term(1), until: end)).isEmpty)
    #expect(!harness.host.isServing)
    #expect(try harness.policy.tick() == [.lost(Term(1), .expired)])
  }

  @Test("a guard that freezes while opening the fence closes it again")
  func frozenWhileOpening() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: GuardFixtures.ms(300))
    harness.host.openLatency = GuardFixtures.ms(500)
    #expect(try harness.renew(1, for: GuardFixtures.ms(300)) == [.lost(Term(1), .expired)])
    #expect(harness.host.takeActions() == [.opened, .closed, .removed])
  }

  @Test("the deadline is rechecked even without a fence")
  func frozenWithoutFence() throws {
    let harness = try GuardHarness(tier: .lifetimeOnly("old kernel"))
    try harness.acquire(1, for: GuardFixtures.ms(300))
    harness.host.openLatency = GuardFixtures.ms(500)
    #expect(try harness.renew(1, for: GuardFixtures.ms(300)) == [.lost(Term(1), .expired)])
    #expect(!harness.host.isServing)
  }

  @Test("losing the fence ends the lease and requires a new handshake")
  func fenceRemoved() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: GuardFixtures.ms(300))
    harness.host.failing = [.opened, .closed]
    #expect(
      try harness.renew(1, for: GuardFixtures.ms(400))
        == [.lost(Term(1), .deleted), .unusable("no opened")])
    #expect(harness.host.configuredUntil == nil)
  }

  @Test("a release that fails completely is fatal and is not acknowledged")
  func releaseFailure() throws {
    for (tier, failing) in [
      (GuardFencingTier.fence, [FakeHostNetwork.Action.closed, .removed]),
      (.lifetimeOnly(""), [.removed]),
    ] {
      let harness = try GuardHarness(tier: tier)
      try harness.acquire(1, for: GuardFixtures.ms(300))
      harness.host.failing = Set(failing)
      #expect(throws: GuardPolicy<FakeHostNetwork>.AddressReleaseError.self) {
        try harness.policy.receive(.release(Term(1)))
      }
    }
  }

  @Test("closing the fence suffices for a release if address removal fails")
  func closedFenceSuffices() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: GuardFixtures.ms(300))
    harness.host.failing = [.removed]
    #expect(try harness.policy.receive(.release(Term(1))) == [.released(Term(1))])
    #expect(!harness.host.isServing)
  }

  @Test("release resets connections, closes the fence, removes the address and replies")
  func release() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: GuardFixtures.ms(300))
    #expect(try harness.policy.receive(.release(Term(1))) == [.released(Term(1))])
    #expect(harness.host.takeActions() == [.reset, .closed, .removed])
    #expect(try harness.policy.receive(.release(Term(1))) == [.released(Term(1))])
    #expect(harness.host.takeActions().isEmpty)
    #expect(try harness.advance(.seconds(60)).isEmpty)
  }

  @Test("a release cancels a pending claim")
  func releaseWhileProbing() throws {
    let harness = try GuardHarness()
    _ = try harness.claim(1, for: GuardFixtures.ms(300))
    #expect(try harness.policy.receive(.release(Term(1))) == [.released(Term(1))])
    #expect(try harness.advance(GuardFixtures.ms(1000)).isEmpty)
    #expect(!harness.host.isServing && !harness.host.takeActions().contains(.opened))
  }

  @Test("pitfall 61: a kvnode disconnect removes the address and the fence")
  func clientDisconnect() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: GuardFixtures.ms(300))
    try harness.policy.handleDisconnect(isDead: true)
    #expect(harness.host.takeActions() == [.reset, .closed, .removed, .tornDown])
    #expect(!harness.host.isServing)
    #expect(harness.policy.nextDeadline == .distantFuture)
    _ = try harness.policy.receive(.hello(GuardFixtures.hello()))
    try harness.acquire(2, for: GuardFixtures.ms(300))
  }

  @Test("random requests, events, failures and freezes: nothing is open past a lease")
  func randomWalks() throws {
    for seed in 0..<300 {
      var random = SeededRandom(seed: UInt64(seed))
      let tier: GuardFencingTier = random.chance(1, in: 4) ? .lifetimeOnly("old") : .fence
      let harness = try GuardHarness(tier: tier)
      var latest = Instant(nanoseconds: 0)
      var newest: UInt64 = 0
      for _ in 0..<200 {
        let term = random.below(4) + newest / 2
        let span = GuardFixtures.ms(random.below(600))
        harness.host.openLatency = random.chance(1, in: 20) ? GuardFixtures.ms(500) : .zero
        switch random.below(8) {
        case 0:
          latest = max(latest, harness.host.clock + span)
          if try harness.claim(term, for: span).contains(where: { $0.isStale }) == false {
            newest = max(newest, term)
          }
        case 1, 2:
          latest = max(latest, harness.host.clock + span)
          _ = try harness.renew(term, for: span)
        case 3: _ = try harness.policy.receive(.release(Term(term)))
        case 4:
          try harness.policy.handleDisconnect(isDead: true)
          _ = try harness.policy.receive(.hello(GuardFixtures.hello()))
        case 5:
          harness.host.removeExternally()
          _ = try harness.policy.handle(.addressRemoved(GuardFixtures.interfaceAddress().address))
        case 6: harness.host.advanceClock(GuardFixtures.ms(random.below(1000)))
        default: _ = try harness.advance(GuardFixtures.ms(random.below(300)))
        }
        if let open = harness.host.openUntil { #expect(open <= latest) }
        if harness.host.isServing, tier == .fence { #expect(harness.host.clock < latest) }
        if let held = harness.policy.holding { #expect(held.term.number >= newest) }
        if !harness.policy.isHolding { #expect(!harness.host.isServing) }
      }
    }
  }
}

extension GuardReply {
  fileprivate var isStale: Bool {
    if case .refused(_, .staleTerm) = self { true } else { false }
  }
}
