import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@testable import GuardCore

@Suite("A pinned address in the guard")
struct PinTests {
  private let pin = GuardPin(Term(5))

  private func pinned(backend: String? = nil) throws -> GuardHarness {
    let harness = try GuardHarness.service(backend: backend)
    _ = try harness.send(.releaseNotice([1]))
    try harness.acquire(5, for: .seconds(1))
    #expect(try harness.send(.pin(pin)).pins == [pin])
    return harness
  }

  @Test("outlives its lease, kvnode and the guard", arguments: [nil, "10.77.0.40"])
  func outlives(backend: String?) throws {
    let harness = try pinned(backend: backend)
    let rules = harness.host.rules
    harness.host.onAction = { host, _ in #expect(host.isServing) }
    try harness.reconnect(isDead: true)
    _ = try harness.advance(.seconds(10))
    try harness.reconciler.shutDown()
    harness.restart()
    _ = try harness.advance(.seconds(10))
    #expect(harness.host.isServing && harness.host.rules == rules)
    #expect(!harness.host.actions.contains(.sentReleaseNotice))
    let outdated = try GuardFixtures.serve([GuardFixtures.address, "10.77.0.101"])
    #expect(try harness.send(outdated).pins == [pin])
    let renumbered = GuardPin(Term(3))
    #expect(try harness.open(.pin(renumbered)).pins == [renumbered] && harness.host.rules == rules)
  }

  @Test("needs a running lease of its term, and a record")
  func rejected() throws {
    let harness = try GuardHarness.service()
    try harness.acquire(5, for: .seconds(1))
    #expect(try harness.send(.pin(GuardPin(Term(4)))).pins == [nil])
    harness.host.failingCalls = [.storePin]
    #expect(try harness.send(.pin(pin)).pins == [nil])
    harness.host.failingCalls = []
    harness.host.advanceClock(.seconds(1))
    #expect(try harness.send(.pin(pin)).pins == [nil] && !harness.host.isServing)
  }

  @Test("becomes a lease that the kernel ends by itself")
  func unpin() throws {
    let harness = try pinned(backend: "10.77.0.40")
    let host = harness.host
    _ = try harness.advance(.seconds(5))
    host.onAction = { host, _ in #expect(host.isServing) }
    #expect(try harness.send(.unpin(Term(5), until: host.clock)).pins == [pin])
    #expect(try harness.send(.unpin(Term(5), until: host.clock + .seconds(1))).pins == [nil])
    #expect(host.isServing && host.pinRecords.isEmpty)
    host.advanceClock(.seconds(1))
    #expect(!host.isServing)
  }

  @Test("is gone before its release is confirmed", arguments: [false, true])
  func release(isInherited: Bool) throws {
    let harness = try pinned(backend: "10.77.0.40")
    if isInherited {
      harness.restart()
      _ = try harness.send(GuardFixtures.serve())
    }
    harness.onRelease = { #expect(!$0.isServing && $0.managed.isEmpty && $0.pinRecords.isEmpty) }
    #expect(
      try harness.send(.release(Term(5))) == [.pinned(nil, rejection: nil), .released(Term(5))])
  }

  @Test("probes when it is released, which makes the assigned holder announce once more")
  func rejectedByCluster() throws {
    let forced = try pinned()
    let probes = forced.host.actions.count { $0 == .probed }
    _ = try forced.send(.release(Term(5)))
    #expect(forced.host.actions.count { $0 == .probed } == probes + 1)

    let holder = try pinned()
    _ = try holder.advance(.seconds(10))
    let announcements = holder.host.announcements.count
    for _ in 0..<20 { _ = try holder.handle(.probed(GuardFixtures.ip())) }
    for seconds: UInt64 in [2, 10] {
      _ = try holder.advance(.seconds(seconds))
      #expect(holder.host.announcements.count == announcements + 1)
    }
  }

  @Test("is restored by the next guard if its end was not confirmed", arguments: [false, true])
  func interruptedEnd(isRelease: Bool) throws {
    let harness = try pinned()
    harness.host.failingCalls = [.storePin]
    let until = harness.host.clock + .seconds(1)
    #expect(throws: AddressReleaseError.self) {
      try harness.send(isRelease ? .release(Term(5)) : .unpin(Term(5), until: until))
    }
    #expect(harness.takeReplies().isEmpty)
    harness.host.failingCalls = []
    harness.restart()
    #expect(try harness.open(GuardFixtures.serve()).pins == [pin] && harness.host.isServing)
  }

  @Test("is kept through a lost link, a flush and a conflict")
  func repairs() throws {
    let harness = try pinned(backend: "10.77.0.40")
    let links = harness.host.links
    #expect(try harness.change { $0.links[0].hasCarrier = false }.isEmpty)
    #expect(try harness.change { ($0.links, $0.managed) = ([], [:]) }.isEmpty)
    harness.restart()
    _ = try harness.advance(.seconds(5))
    _ = try harness.change { $0.links = links }
    _ = try harness.change { $0.flushFences() }
    _ = try harness.handle(.claimed(GuardFixtures.ip(), by: GuardFixtures.hardware(9)))
    _ = try harness.advance(.seconds(5))
    #expect(harness.host.isServing && harness.host.managed.count == 1 && harness.host.isIntact)
  }

  @Test("is neither touched nor reported as absent without a readable record", arguments: 0..<3)
  func unknown(damage: Int) throws {
    let harness = try pinned()
    try harness.host.pinRecords[GuardFixtures.ip()] = damage == 0 ? nil : [9]
    if damage == 2 { harness.host.failingCalls = [.listPins] }
    harness.restart()
    let replies = try harness.open(GuardFixtures.serve())
    #expect(replies.count == 1 && replies.rejection.contains("pin") && harness.host.isServing)
  }

  @Test("a forced claim is outside the order of terms")
  func forced() throws {
    let harness = try GuardHarness.service()
    try harness.acquire(5, for: .seconds(1))
    for term in [Term(2), Term(90)] {
      let replies = try harness.open(.forceClaim(term, until: harness.host.clock + .seconds(1)))
      #expect(replies.contains(.claimed(term)))
    }
    try harness.acquire(6, for: .seconds(1))
  }
}

extension [GuardReply] {
  fileprivate var pins: [GuardPin?] {
    flatMap { if case .pinned(let record, _) = $0 { [record?.pin] } else { [GuardPin?]() } }
  }
}
