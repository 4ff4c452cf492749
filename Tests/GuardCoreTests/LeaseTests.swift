import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@testable import GuardCore

@Suite("A lease")
struct LeaseTests {
  @Test("expiry closes the fence, removes the address and notifies kvnode")
  func expiry() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: .milliseconds(300))
    #expect(
      try harness.advance(.milliseconds(294)).allSatisfy { $0 != .lost(Term(1), .expired) })
    #expect(harness.host.isServing)
    _ = harness.host.takeActions()
    harness.host.advanceClock(.milliseconds(1))
    #expect(!harness.host.isServing, "the kernel alone must have ended it")
    #expect(try harness.tick() == [.lost(Term(1), .expired)])
    #expect(harness.host.takeActions() == [.closed, .removed])
  }

  @Test("goes on as long as it is renewed: a hundred renewals of the same length")
  func renewals() throws {
    let harness = try GuardHarness(hello: GuardFixtures.hello(lifetime: 2))
    try harness.acquire(1, for: .milliseconds(300))
    for _ in 0..<100 {
      let replies =
        try harness.advance(.milliseconds(50)) + harness.renew(1, for: .milliseconds(300))
      #expect(!replies.contains(.lost(Term(1), .expired)))
      #expect(harness.host.isServing)
    }
  }

  @Test("the kernel's lifetime is renewed at every third of it, not at every renewal")
  func lifetime() throws {
    let harness = try GuardHarness(hello: GuardFixtures.hello(lifetime: 2))
    try harness.acquire(1, for: .milliseconds(300))
    for _ in 0..<120 {
      _ = try harness.advance(.milliseconds(50)) + harness.renew(1, for: .milliseconds(300))
      #expect(harness.host.isServing)
    }
    // A refresh is due every third of the 2 s lifetime. With 50 ms rounds that is every 700 ms, or
    // 8 times in 6 s.
    #expect(harness.host.takeActions().filter { $0 == .added }.count == 8)
  }

  @Test("a renewal of another term, or of no later end, changes nothing")
  func ignoredRenewals() throws {
    let harness = try GuardHarness()
    try harness.acquire(2, for: .milliseconds(300))
    let until = harness.lease?.until
    #expect(try harness.renew(1, for: .milliseconds(900)).isEmpty)
    #expect(try harness.renew(3, for: .milliseconds(900)).isEmpty)
    #expect(try harness.renew(2, for: .milliseconds(100)).isEmpty)
    #expect(harness.lease?.until == until)
    #expect(harness.host.fences.values.first == until)
  }

  @Test("a renewal when nothing is held opens nothing")
  func renewalWithoutLease() throws {
    let harness = try GuardHarness()
    #expect(try harness.renew(1, for: .milliseconds(300)).isEmpty)
    #expect(harness.host.takeActions().isEmpty && !harness.host.isServing)
  }

  @Test("pitfall 64: a renewal that expired in the queue has no effect")
  func staleRenewal() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: .milliseconds(300))
    let end = harness.host.clock + .milliseconds(400)
    // The guard is frozen for a second while the renewal waits in the socket.
    harness.host.advanceClock(.seconds(1))
    #expect(try harness.send(.renew(Term(1), until: end)).isEmpty)
    #expect(!harness.host.isServing)
    #expect(try harness.tick() == [.lost(Term(1), .expired)])
  }

  @Test("a guard that freezes while opening the fence closes it again")
  func frozenWhileOpening() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: .milliseconds(300))
    harness.host.openLatency = .milliseconds(500)
    #expect(try harness.renew(1, for: .milliseconds(300)) == [.lost(Term(1), .expired)])
    #expect(harness.host.takeActions() == [.opened, .closed, .removed])
  }

  @Test("the deadline is rechecked even without a fence")
  func frozenWithoutFence() throws {
    let harness = try GuardHarness(
      tier: .lifetimeOnly("old kernel"), hello: GuardFixtures.hello(lifetime: 2))
    try harness.acquire(1, for: .milliseconds(800))
    _ = try harness.advance(.milliseconds(700))
    harness.host.onAction = { if $1 == .added { $0.advanceClock(.milliseconds(500)) } }
    #expect(try harness.renew(1, for: .milliseconds(300)) == [.lost(Term(1), .expired)])
    #expect(!harness.host.isServing)
  }

  @Test("losing the fence ends the lease")
  func fenceRemoved() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: .milliseconds(300))
    harness.host.failing = [.opened, .closed]
    #expect(try harness.renew(1, for: .milliseconds(400)) == [.lost(Term(1), .deleted)])
    #expect(harness.host.managed.isEmpty)
  }

  @Test("a release that fails completely is fatal and is not acknowledged")
  func releaseFailure() throws {
    for (tier, failing) in [
      (GuardFencingTier.fence, [FakeHostNetwork.Action.closed, .removed]),
      (.lifetimeOnly(""), [.removed]),
    ] {
      let harness = try GuardHarness(tier: tier)
      try harness.acquire(1, for: .milliseconds(300))
      harness.host.failing = Set(failing)
      harness.host.failingCalls = [.install]
      #expect(throws: AddressReleaseError.self) {
        try harness.send(.release(Term(1)))
      }
    }
  }

  @Test("closing the fence suffices for a release if address removal fails")
  func closedFenceSuffices() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: .milliseconds(300))
    harness.host.failing = [.removed]
    #expect(try harness.send(.release(Term(1))) == [.released(Term(1))])
    #expect(!harness.host.isServing)
  }

  @Test("release resets connections, closes the fence, removes the address and replies")
  func release() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: .milliseconds(300))
    #expect(try harness.send(.release(Term(1))) == [.released(Term(1))])
    #expect(harness.host.takeActions() == [.reset, .closed, .removed])
    #expect(try harness.send(.release(Term(1))) == [.released(Term(1))])
    #expect(harness.host.takeActions().isEmpty)
    #expect(try harness.advance(.seconds(60)).isEmpty)
  }

  @Test("a release cancels a pending claim")
  func releaseWhileProbing() throws {
    let harness = try GuardHarness()
    _ = try harness.claim(1, for: .milliseconds(300))
    #expect(try harness.send(.release(Term(1))) == [.released(Term(1))])
    #expect(try harness.advance(.milliseconds(1000)).isEmpty)
    #expect(!harness.host.isServing && !harness.host.takeActions().contains(.opened))
  }

  @Test("pitfall 61: a kvnode disconnect removes the address and the fence")
  func clientDisconnect() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: .milliseconds(300))
    try harness.reconnect(isDead: true)
    #expect(harness.host.takeActions() == [.reset, .closed, .removed])
    #expect(!harness.host.isServing)
    _ = try harness.advance(Limits.cleanupDelay)
    #expect(harness.host.rules.isEmpty)
    _ = try harness.open(.hello(GuardFixtures.hello()))
    try harness.acquire(2, for: .milliseconds(300))
  }
}
