import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@testable import GuardCore

@Suite("The SYN relay")
struct SYNRelayTests {
  private let harness: GuardHarness
  private let address: IPAddress
  private var syns: FakeSYNInterceptor { harness.host.interceptor }
  private var isIdle: Bool {
    syns.captured.isEmpty && syns.blocked.isEmpty
      && harness.reconciler.relay.deadline == .distantFuture
  }

  /// Begins with a draining holder that has received a SYN from port 1.
  init() throws {
    harness = try GuardHarness.service()
    address = try #require(IPAddress(GuardFixtures.address))
    try harness.acquire(1, for: .seconds(60))
    #expect(try harness.send(.drain(Term(1))) == [.draining(Term(1))])
    #expect(syns.captured == [address] && syns.blocked == [address] && harness.host.isServing)
    try connect(from: 1)
  }

  private func connect(from port: UInt16, link: Int32 = 1) throws {
    let flow = Flow(local: address, localPort: 80, remote: .unspecified(.v4), remotePort: port)
    syns.deliver(CapturedSYN(flow, link: link, sender: try GuardFixtures.hardware(9), packet: []))
  }

  private func announce(by host: UInt8) throws {
    _ = harness.handle(.claimed(address, by: try GuardFixtures.hardware(host)))
  }

  private func wait(_ milliseconds: UInt64) throws {
    _ = try harness.advance(.milliseconds(milliseconds))
  }

  @Test("each SYN from the address's link goes once to the latest holder after the release")
  func relay() throws {
    try announce(by: 5)
    _ = try harness.send(.release(Term(1))) + harness.send(.close)
    try connect(from: 2, link: 2)
    try wait(2000)
    #expect(syns.relayed.isEmpty && syns.blocked.isEmpty && !harness.host.listened.isEmpty)
    try announce(by: 6)
    try wait(2)
    #expect(syns.tickledLocally == [address])
    try announce(by: 7)
    try connect(from: 3)
    try wait(200)
    #expect(syns.relayed.map(\.port) == [1, 3] && syns.tickled.isEmpty && isIdle)
    #expect(try syns.relayed.map(\.holder) == [6, 7].map(GuardFixtures.hardware))
  }

  @Test("a host that serves again wakes the clients", arguments: ["resume", "claim", "timeout"])
  func resume(cause: String) throws {
    if cause == "resume" { _ = try harness.send(.resume(Term(1))) }
    if cause == "claim" {
      _ = try harness.send(.release(Term(1)))
      try harness.acquire(2, for: .seconds(1))
    }
    try wait(cause == "timeout" ? 4100 : 2)
    #expect(syns.tickled == [1] && syns.relayed.isEmpty && isIdle)
    #expect(syns.tickledLocally.contains(address))
  }

  @Test(
    "connections are reset again after the removal, unless it is undone", arguments: [true, false])
  func secondReset(reclaims: Bool) throws {
    try wait(2)
    _ = try harness.send(.release(Term(1)))
    #expect(harness.host.takeActions() == [.reset, .closed, .removed])
    if reclaims { try harness.acquire(2, for: .seconds(1)) }
    try wait(100)
    #expect(harness.host.actions.contains(.reset) != reclaims)
  }

  @Test("without a next holder, the SYNs are discarded")
  func noSuccessor() throws {
    _ = try harness.send(.release(Term(1)))
    try wait(3100)
    #expect(isIdle)
    try announce(by: 6)
    try wait(100)
    #expect(syns.relayed.isEmpty && syns.tickled.isEmpty)
  }

  @Test("a flood ends the capture, and is relayed in bounded steps")
  func flood() throws {
    for port in 2...UInt16(10_000) { try connect(from: port) }
    _ = try harness.send(.release(Term(1)))
    try wait(200)
    #expect(syns.captured.isEmpty)
    try announce(by: 6)
    try wait(2)
    #expect(syns.relayed.count == GuardCore.Limits.relayedSYNsPerStep)
    try wait(300)
    #expect(syns.relayed.count == GuardCore.Limits.capturedSYNs && isIdle)
  }

  @Test("a failing relay holds up no release, and its block is removed later")
  func failure() throws {
    syns.isFailing = true
    #expect(try harness.send(.release(Term(1))) == [.released(Term(1))] && !harness.host.isServing)
    try wait(3100)
    syns.isFailing = false
    try wait(20)
    #expect(isIdle)
  }

  @Test("an exiting guard releases at once, and stays briefly to relay", arguments: [true, false])
  func exit(hasSuccessor: Bool) throws {
    try harness.reconciler.shutDown()
    #expect(!harness.host.isServing)
    let start = harness.host.clock
    while let next = harness.reconciler.finishRelay() {
      harness.host.clock = next
      if hasSuccessor, next > start + .milliseconds(200) { try announce(by: 6) }
      try #require(next < start + .milliseconds(600))
    }
    #expect(syns.relayed.count == (hasSuccessor ? 1 : 0))
  }
}
