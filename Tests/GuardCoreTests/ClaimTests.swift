import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@testable import GuardCore

@Suite("A claim")
struct ClaimTests {
  @Test("probes, waits for a reply, opens the fence, adds the address and announces")
  func order() throws {
    let harness = try GuardHarness()
    #expect(try harness.claim(1, for: .milliseconds(300)).isEmpty)
    #expect(harness.host.takeActions() == [.probed])
    harness.host.advanceClock(Limits.probeTimeout)
    let at = harness.host.clock
    #expect(try harness.tick() == [.claimed(Term(1)), .announced(Term(1), at: at)])
    #expect(harness.host.takeActions() == [.opened, .added, .announced])
    #expect(harness.host.isServing && harness.isHolding)
  }

  @Test("conflict detection takes three probes and two more seconds; any answer ends it")
  func detection() throws {
    let harness = try GuardHarness()
    _ = try harness.send(.detect)
    #expect(try harness.advance(.milliseconds(3999)).isEmpty)
    #expect(harness.host.takeActions() == [.probed, .probed, .probed])
    #expect(try harness.advance(.milliseconds(1)) == [.detected(nil)])
    _ = try harness.send(.detect) + harness.advance(.milliseconds(3900))
    let user = try GuardFixtures.hardware(9)
    let replies = try harness.handle(
      .claimed(GuardFixtures.interfaceAddress().address, by: user))
    #expect(try replies + harness.advance(.milliseconds(9000)) == [.detected(user)])
  }

  @Test("is granted immediately after a recent unanswered probe")
  func probedInAdvance() throws {
    let harness = try GuardHarness()
    #expect(try harness.send(.probe).isEmpty)
    harness.host.advanceClock(Limits.probeTimeout)
    _ = harness.host.takeActions()
    #expect(try harness.claim(1, for: .milliseconds(300)).first == .claimed(Term(1)))
    #expect(harness.host.takeActions() == [.opened, .added, .announced])
  }

  @Test("probes again if the last probe is stale")
  func staleProbe() throws {
    let harness = try GuardHarness()
    _ = try harness.send(.probe)
    harness.host.advanceClock(Limits.probeValidity)
    #expect(try harness.claim(1, for: .milliseconds(300)).isEmpty)
    #expect(harness.host.takeActions() == [.probed, .probed])
  }

  @Test("does not reuse the probe of an earlier claim")
  func probeIsUsedOnce() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: .milliseconds(300))
    _ = try harness.send(.release(Term(1)))
    _ = harness.host.takeActions()
    #expect(try harness.claim(2, for: .milliseconds(300)).isEmpty)
    #expect(harness.host.takeActions() == [.probed])
  }

  @Test("probes again if any host answered the earlier probe")
  func answeredBefore() throws {
    let harness = try GuardHarness()
    _ = try harness.send(.probe)
    let otherHost = HostNetworkEvent.claimed(
      try GuardFixtures.interfaceAddress().address, by: try GuardFixtures.hardware(9))
    #expect(harness.handle(otherHost).isEmpty)
    harness.host.advanceClock(Limits.probeTimeout)
    #expect(try harness.claim(1, for: .milliseconds(300)).isEmpty)
    #expect(harness.host.takeActions() == [.probed, .probed])
    #expect(try harness.advance(Limits.probeTimeout).first == .claimed(Term(1)))
  }

  @Test("is rejected without side effects if another host responds")
  func conflict() throws {
    let harness = try GuardHarness()
    _ = try harness.claim(1, for: .milliseconds(300))
    let (address, hardware) = (
      try GuardFixtures.interfaceAddress().address, try GuardFixtures.hardware(9)
    )
    #expect(
      harness.handle(.claimed(address, by: hardware))
        == [.conflict(address, hardware), .refused(Term(1), .conflict(hardware))])
    #expect(try harness.advance(.milliseconds(1000)).isEmpty)
    #expect(harness.host.takeActions() == [.probed])
    #expect(!harness.host.isServing)
  }

  @Test("of a lower term is refused, also from the next kvnode; the same term may try again")
  func lowerTerm() throws {
    let harness = try GuardHarness()
    try harness.acquire(5, for: .milliseconds(300))
    _ = try harness.send(.release(Term(5)))
    let refused = [GuardReply.refused(Term(4), .staleTerm(known: Term(5)))]
    #expect(try harness.claim(4, for: .milliseconds(300)) == refused)
    try harness.reconnect(isDead: true)
    _ = try harness.open(.hello(GuardFixtures.hello()))
    #expect(try harness.claim(4, for: .milliseconds(300)) == refused)
    #expect(!harness.host.isServing)
    try harness.acquire(5, for: .milliseconds(300))
  }

  @Test("may have a lower term in another cluster")
  func otherCluster() throws {
    let harness = try GuardHarness()
    try harness.acquire(5, for: .milliseconds(300))
    try harness.reconnect(isDead: true)
    _ = try harness.open(.hello(GuardFixtures.hello(cluster: 2)))
    try harness.acquire(1, for: .milliseconds(300))
  }

  @Test("with a deadline in the past is refused before anything is opened")
  func late() throws {
    let harness = try GuardHarness()
    let replies = try harness.send(.claim(Term(1), until: harness.host.clock))
    #expect(replies == [.refused(Term(1), .late)])
    #expect(harness.host.takeActions().isEmpty)
  }

  @Test("whose deadline comes while it waits is refused")
  func lateWhileWaiting() throws {
    let harness = try GuardHarness()
    let replies =
      try harness.claim(1, for: .milliseconds(2)) + harness.advance(.milliseconds(50))
    #expect(replies == [.refused(Term(1), .late)])
    #expect(harness.host.takeActions() == [.probed])
  }

  @Test("is rolled back if the kernel call outlasts its deadline")
  func slowKernel() throws {
    let harness = try GuardHarness()
    harness.host.openLatency = .milliseconds(400)
    let replies =
      try harness.claim(1, for: .milliseconds(300)) + harness.advance(Limits.probeTimeout)
    #expect(replies == [.refused(Term(1), .late)])
    #expect(harness.host.takeActions() == [.probed, .opened, .closed, .removed])
    #expect(!harness.isHolding)
  }

  @Test("is rolled back on a kernel error, which is reported", arguments: [true, false])
  func refusedByKernel(_ atFence: Bool) throws {
    let harness = try GuardHarness()
    harness.host.failing = [atFence ? .opened : .added]
    let replies =
      try harness.claim(1, for: .milliseconds(300)) + harness.advance(Limits.probeTimeout)
    let message = atFence ? "no opened" : "no added"
    #expect(replies == [.refused(Term(1), .unavailable(message))])
    #expect(harness.host.fences.isEmpty && harness.host.managed.isEmpty)
    #expect(!harness.host.isServing)
  }

  @Test("without a carrier is refused")
  func noCarrier() throws {
    let harness = try GuardHarness()
    _ = try harness.change { $0.links[0].hasCarrier = false }
    #expect(
      try harness.claim(1, for: .milliseconds(300))
        == [
          .refused(Term(1), .unavailable("the link is down: eth0 has no carrier; see ip link show"))
        ])
  }

  @Test("takes all addresses or none")
  func multipleAddresses() throws {
    let hello = try GuardFixtures.hello([GuardFixtures.address, "fd00::100"])
    let harness = try GuardHarness(hello: hello)
    _ = try harness.claim(1, for: .milliseconds(300)) + harness.advance(Limits.probeTimeout)
    let actions = harness.host.takeActions()
    #expect(actions == [.probed, .probed, .opened, .added, .added, .announced, .announced])
    _ = try harness.send(.release(Term(1)))
    #expect(harness.host.takeActions() == [.reset, .closed, .removed, .removed])
  }

  @Test("renewed while it waits, lasts until the renewal's end")
  func renewedWhileWaiting() throws {
    let harness = try GuardHarness()
    _ = try harness.claim(1, for: .milliseconds(100))
    #expect(try harness.renew(1, for: .milliseconds(300)).isEmpty)
    _ = try harness.advance(Limits.probeTimeout)
    #expect(harness.lease?.until == harness.host.clock + .milliseconds(295))
  }

  @Test("releases the previous claim")
  func secondClaim() throws {
    let harness = try GuardHarness()
    try harness.acquire(1, for: .milliseconds(300))
    #expect(try harness.claim(2, for: .milliseconds(300)).isEmpty)
    #expect(harness.host.takeActions() == [.reset, .closed, .removed, .probed])
    #expect(!harness.host.isServing)
  }
}
