import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@testable import GuardCore

@Suite("Changing a held group")
struct GroupUpdateTests {
  private let harness: GuardHarness
  private var host: FakeHostNetwork { harness.host }
  private let first = GuardFixtures.address
  private let old = "10.77.0.101"
  private let new = "10.77.0.102"
  private var served: [String] { host.served.sorted().map(\.description) }

  init() throws {
    harness = try GuardHarness(sendsHello: false, returnsReports: true)
    _ = try harness.open(GuardFixtures.serve([first, old]))
    _ = try harness.open(.forward([GuardFixtures.balancer(source: old)]))
    try harness.acquire(1, for: .seconds(2))
  }

  @Test("replaces the source, which stays fenced while a rule or a flow has it")
  func replace() throws {
    let (kept, removed) = try (GuardFixtures.ip(first), GuardFixtures.ip(old))
    host.onAction = { host, _ in #expect(host.served.contains(kept)) }
    _ = try harness.send(GuardFixtures.update([new]))
    #expect(try harness.advance(Limits.probeTimeout).updates == [""] && served == [first, new])
    #expect(host.actions.prefix(4) == [.probed, .opened, .added, .announced])
    #expect(host.announcements.last?.address.description == new && host.managed[removed] == nil)
    for _ in 0..<3 { _ = try harness.advance(.seconds(1)) + harness.renew(1, for: .seconds(2)) }
    #expect(host.rules[removed]?.isFullFence == true && served == [first, new])
    _ = try harness.send(.forward([GuardFixtures.balancer(source: new)]))
    _ = try harness.advance(.seconds(1))
    #expect(host.rules[removed] == nil && !host.flows.contains(removed))
    host.onAction = { _, _ in }
    _ = try harness.send(.release(Term(1))) + harness.advance(.seconds(2))
    #expect(host.flows.isEmpty && host.managed.isEmpty)
  }

  @Test(
    "an address that cannot be used changes nothing",
    arguments: [
      ("192.0.2.1", "--networks"), ("10.9.0.1", "no interface"), ("10.77.255.255", "broadcast"),
      ("10.77.0.2", "outside Quoin"), ("10.77.0.3", "another client"), ("10.77.0.4", "no added"),
      ("10.77.0.5", "another host"),
    ])
  func rejected(address: String, reason: String) throws {
    try host.configure("10.77.0.2/16", on: 1)
    host.failing = [.added]
    var replies = try harness.send(
      each: [GuardFixtures.update([address]), GuardFixtures.serve(["10.77.0.3"])])
    replies += try harness.tick()
    replies += try harness.handle(
      .claimed(GuardFixtures.ip("10.77.0.5"), by: GuardFixtures.hardware(9)))
    replies += try harness.advance(.milliseconds(300))
    #expect(replies.updates.map { $0.contains(reason) } == [true])
    #expect(served == [first, old] && host.fences.count == 2 && host.rules.count == 2)
  }

  @Test("every update gets one reply, also if the lease ends")
  func interrupted() throws {
    let update = try GuardFixtures.update([new])
    let replies = try [update, update, .release(Term(1)), update].flatMap(harness.send)
    #expect(
      try (replies + harness.advance(.seconds(1))).updates.map(\.isEmpty) == [false, false, false])
    #expect(!host.isServing)
  }
}
