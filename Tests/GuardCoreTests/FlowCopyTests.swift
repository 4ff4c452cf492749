import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@testable import GuardCore

@Suite("Scanning, copying and restoring flows")
struct FlowCopyTests {
  private let holder: GuardHarness
  private let standby: GuardHarness
  private let flows: [FlowOverride]

  init() throws {
    (holder, standby) = try (.service(backend: "10.77.0.40"), .service(backend: "10.77.0.40"))
    flows = try GuardFixtures.overrides(1100)
    try holder.acquire(1, for: .seconds(2))
    _ = try run(seconds: 1)
  }

  private func run(seconds: Int) throws -> [GuardReply] {
    try (0..<seconds).flatMap { _ in
      try holder.renew(1, for: .seconds(2)) + holder.advance(.seconds(1))
    }
  }

  /// Relays the holder's next copy to the standby.
  private func copy(_ flows: [FlowOverride], losing lost: Int? = nil) throws {
    _ = try holder.advance(.milliseconds(50))
    holder.host.overrides = flows
    for (index, chunk) in try run(seconds: 1).chunks.enumerated() where index != lost {
      #expect(try standby.send(.flows(chunk)) == [])
    }
  }

  private func takeOver() throws -> [FlowOverride] {
    try standby.acquire(2, for: .seconds(2))
    #expect(standby.host.isServing)
    return standby.host.restored
  }

  @Test("the last complete copy is restored", arguments: 0..<3)
  func loss(lost: Int) throws {
    try copy(flows)
    try copy(flows.reversed(), losing: lost)
    #expect(try standby.send(.flows([9, 9])) == [])
    #expect(try takeOver() == flows)
  }

  @Test("an empty copy clears, and is not repeated forever")
  func empty() throws {
    try copy(flows)
    try copy([])
    #expect(try takeOver() == [] && standby.reconciler.flowCopies.bytes == 0)
    #expect(try run(seconds: 10).chunks.count == Limits.emptyCopyRepeats - 1)
  }

  @Test("a copy outlasts a slow failover and kvnode, and then expires", arguments: [90, 121])
  func expiry(seconds: UInt64) throws {
    try copy(flows)
    try standby.reconnect(isDead: true)
    _ = try standby.advance(.seconds(seconds)) + standby.open(GuardFixtures.serve())
    _ = try standby.open(.forward([GuardFixtures.balancer()]))
    #expect((standby.reconciler.flowCopies.bytes > 0) == (seconds == 90))
    #expect(try takeOver() == (seconds == 90 ? flows : []))
  }

  @Test("flows to backends outside the allowed networks are not restored")
  func outside() throws {
    try copy(GuardFixtures.overrides(2, to: "192.0.2.1") + [flows[5]])
    #expect(try takeOver() == [flows[5]])
  }

  @Test("a holder restores its own copy after a flush, and when it claims again")
  func ownCopy() throws {
    try copy(flows)
    _ = try holder.change { $0.flushFences() }
    #expect(holder.host.restored == flows && holder.host.isServing)
    holder.host.restored = []
    _ = try holder.send(.release(Term(1))) + holder.advance(.seconds(3))
    try holder.acquire(2, for: .seconds(2))
    #expect(holder.host.restored == flows)
  }

  @Test("a failing or slow restore does not cost the address", arguments: [true, false])
  func badRestore(fails: Bool) throws {
    try copy(flows)
    standby.host.failingCalls = fails ? [.restore] : []
    standby.host.restoreLatency = .milliseconds(600)
    #expect(try takeOver().count == (fails ? 0 : 1024))
  }

  @Test("copies stay within their memory")
  func memory() throws {
    let (chunk, now) = (FlowChunk(0, of: [flows[0]], copy: 1), holder.host.clock)
    var copies = FlowCopies(capacity: chunk.bytes.count * 2)
    let results = try [1, 2, 3, 1].map {
      copies.add(chunk, encoded: chunk.bytes, of: try GuardFixtures.ip("10.0.0.\($0)"), at: now)
    }
    #expect(results == [true, true, false, true] && copies.bytes == chunk.bytes.count * 2)
  }

  @Test("slow scans keep to their budget, but follow a rule change within 1.5 s")
  func pacing() throws {
    (holder.host.scanCost, holder.host.calls) = ((100, .milliseconds(3)), [:])
    _ = try run(seconds: 31)
    #expect((1000...1101).contains(holder.host.calls[.scan] ?? 0))
    holder.host.overrides = try GuardFixtures.overrides(10_000)
    _ = try holder.send(.forward([GuardFixtures.balancer(to: "10.77.0.42")]))
    let start = holder.host.clock
    for chunk in try run(seconds: 1).chunks { _ = try standby.send(.flows(chunk)) }
    #expect(holder.host.clock.since(start) < .milliseconds(1500))
    #expect(try takeOver().count == 10_000)
  }

  @Test("scans end one pass after the last rule")
  func lastPass() throws {
    _ = try holder.advance(.milliseconds(50))
    holder.host.calls = [:]
    _ = try holder.send(.forward([])) + run(seconds: 5)
    #expect(holder.host.calls[.scan] == 1)
  }

  @Test("a failing scan and an overflow are reported once, and erase no copy")
  func problems() throws {
    try copy(flows)
    holder.host.failingCalls = [.scan]
    let replies = try run(seconds: 3)
    #expect(replies.copyProblems.map { $0.hasSuffix("no scan") } == [true])
    #expect(replies.chunks == [] && replies.backends.map(\.traffic) == [nil])
    (holder.host.failingCalls, holder.host.omitted) = ([], 1)
    #expect(try run(seconds: 2).copyProblems.map { $0.hasPrefix("too many") } == [true])
    holder.host.omitted = 0
    let healed = try run(seconds: 2)
    #expect(healed.copyProblems == [""] && healed.backends.compactMap(\.traffic).count == 2)
  }
}
