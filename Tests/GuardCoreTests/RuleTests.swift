import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@testable import GuardCore

@Suite("Fences and load balancer rules")
struct RuleTests {
  private let harness: GuardHarness
  private var host: FakeHostNetwork { harness.host }
  private var rules: AddressRules? { host.rules.values.first }

  init() throws {
    harness = try .service(backend: "10.77.0.40")
    harness.onRelease = { #expect(!$0.isServing) }
  }

  @Test("only a holder forwards, and the full fence stays until its flows are gone")
  func lifecycle() throws {
    let light = AddressRules(try GuardFixtures.ip(), isFullFence: false)
    #expect(rules == nil)
    try harness.acquire(1, for: .seconds(1))
    #expect(try rules?.forwarding == [GuardFixtures.balancer()])
    _ = try harness.open(.forward([GuardFixtures.balancer(to: "10.77.0.41")]))
    #expect(try rules?.forwarding == [GuardFixtures.balancer(to: "10.77.0.41")])
    (host.failingCalls, host.calls) = ([.deleteFlows], [:])
    #expect(try harness.send(.release(Term(1))) == [.released(Term(1))])
    #expect(host.calls[.install] == nil, "the reply comes before the cleanup")
    _ = try harness.advance(.seconds(5))
    #expect(rules?.isFullFence == true && rules?.forwarding == [])
    host.failingCalls = []
    _ = try harness.advance(Limits.cleanupDelay)
    #expect(rules == light && host.flows.isEmpty)
  }

  @Test("an exiting guard leaves a fence only if flows remain", arguments: [false, true])
  func exit(flowsRemain: Bool) throws {
    try harness.acquire(1, for: .seconds(1))
    if flowsRemain { host.failingCalls = [.deleteFlows] }
    try harness.reconciler.shutDown()
    #expect(!host.isServing && host.managed.isEmpty && (rules != nil) == flowsRemain)
  }

  @Test("a flush is repaired by a claim, by a renewal and by a release, without an observation")
  func flush() throws {
    host.flushFences()
    try harness.acquire(1, for: .seconds(1))
    host.failingCalls = [.observe]
    host.flushFences()
    _ = try harness.renew(1, for: .seconds(1))
    #expect(host.isIntact && !host.isServing, "the fence waits for the load balancer")
    _ = try harness.tick()
    #expect(host.isServing && rules?.forwarding.count == 1)
    host.flushFences()
    _ = try harness.send(.releaseNotice([1])) + harness.send(.close)
    #expect(host.actions.last == .sentReleaseNotice)
  }

  @Test("a flush in the middle of a claim does not fail it")
  func flushDuringClaim() throws {
    host.onAction = { host, _ in if host.actions == [.probed, .opened] { host.flushFences() } }
    try harness.acquire(1, for: .seconds(1))
    #expect(host.isIntact && host.isServing && rules?.forwarding.count == 1)
  }

  @Test("continuous flushing ends the lease, is not fought, and heals")
  func continuousFlushing() throws {
    try harness.acquire(1, for: .seconds(2))
    let replies = try (0..<12).flatMap { _ in try harness.change { $0.flushFences() } }
    #expect(replies == [.lost(Term(1), .deleted)] && !host.isServing)
    #expect(harness.problem(.addressUsable).contains("keeps changing"))
    host.calls = [:]
    for _ in 0..<20 { _ = try harness.change { $0.flushFences() } }
    #expect(host.calls[.install] == nil)
    _ = try harness.advance(.seconds(2))
    try harness.acquire(2, for: .seconds(1))
  }

  @Test("a load balancer that the kernel rejects does not cost another address its lease")
  func rejectedBalancer() throws {
    let claim = GuardRequest.claim(Term(1), until: host.clock + .seconds(1))
    _ = try harness.send(each: [.probe, GuardFixtures.serve(["10.77.0.9"])]) + harness.tick()
    host.failingCalls = [.installBalancer]
    let replies = try harness.send(each: [claim, claim]) + harness.advance(.milliseconds(100))
    #expect(replies.contains(.refused(Term(1), .unavailable("no installBalancer"))))
    #expect(try host.served == [GuardFixtures.ip("10.77.0.9")])
  }

  @Test("a handshake waits until a killed guard's leftovers are removed, which is repeated")
  func leftovers() throws {
    let harness = try GuardHarness(sendsHello: false, returnsReports: true)
    harness.host.failingCalls = [.removeLeftovers]
    #expect(try !harness.open(GuardFixtures.serve()).isReady)
    (harness.host.failingCalls, harness.host.calls) = ([], [:])
    #expect(try harness.advance(.seconds(5)).isReady)
    #expect(harness.host.calls[.removeLeftovers] == 3)
  }

  @Test("a renewal during the probe is confirmed once the fence is open")
  func earlyRenewal() throws {
    let until = host.clock + .seconds(2)
    #expect(try harness.claim(1, for: .seconds(1)) + harness.renew(1, for: .seconds(2)) == [])
    let replies = try harness.advance(Limits.probeTimeout)
    #expect(replies.prefix(2) == [.claimed(Term(1)), .renewed(Term(1), until: until)])
    #expect(host.fences.values.first == until)
  }
}
