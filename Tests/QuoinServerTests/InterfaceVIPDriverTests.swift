import AddressOwnership
import ClientProtocol
import Determinism
import Glibc
import GuardProtocol
import NIOCore
import NetworkTypes
import RaftTypes
import Synchronization
import TestTraits
import Testing

@testable import QuoinServer

@Suite("A node and its guard", .serialized, .realTime, .timeLimit(.minutes(1)))
struct InterfaceVIPDriverTests {
  private static let hardware = HardwareAddress(bytes: [2, 0, 0, 0, 0, 1])

  private func ready(_ tier: GuardFencingTier = .fence) throws -> GuardReply {
    .ready([GuardedAddressStatus(tier: tier, hardware: try #require(Self.hardware))])
  }

  /// Returns a node that has completed the handshake with its guard.
  private func connectedNode(_ name: String) async throws -> (InterfaceVIPHarness, FakeGuard) {
    let node = try await InterfaceVIPHarness(name)
    let vipguard = try FakeGuard(at: node.path)
    let started = node.start()
    try vipguard.accept()
    guard case .hello = try vipguard.receive() else { throw FakeGuard.NoMessageError() }
    vipguard.send(ready: try ready())
    try await started.get()
    return (node, vipguard)
  }

  /// Returns a connected node that holds the VIP in term 1.
  private func nodeHoldingVIP(
    _ name: String, for span: TimeSpan = .seconds(60)
  ) async throws -> (InterfaceVIPHarness, FakeGuard) {
    let (node, vipguard) = try await connectedNode(name)
    let until = node.now + span
    try await node.perform(.claim(Term(1), until: until)).get()
    #expect(try vipguard.receiveCommand() == .claim(Term(1), until: until))
    vipguard.send(.claimed(Term(1)))
    try await waitFor(.claimed(Term(1)), at: node)
    return (node, vipguard)
  }

  private func waitFor(_ event: VIPOwnershipEvent, at node: InterfaceVIPHarness) async throws {
    var received: [VIPOwnershipEvent] = []
    for _ in 0..<2000 where !received.contains(event) {
      received += try await node.takeEvents()
      usleep(1000)
    }
    #expect(received.contains(event), "heard \(received)")
  }

  @Test("performs the handshake, and reports the guard's fencing tier to the replica")
  func hello() async throws {
    let node = try await InterfaceVIPHarness("hello")
    let vipguard = try FakeGuard(at: node.path)
    let started = node.start()
    try vipguard.accept()
    guard case .hello(let hello) = try vipguard.receive() else { throw FakeGuard.NoMessageError() }
    #expect(hello.node == NodeID(1) && hello.addresses.map(\.interface) == ["eth0"])
    vipguard.send(ready: try ready(.lifetimeOnly("old kernel")))
    try await started.get()
    #expect(node.leasePolicies.map(\.tier) == [.lifetime])
    try await node.stop()
  }

  @Test("a node starts although its interface is missing, and detects it later")
  func lateInterface() async throws {
    let node = try await InterfaceVIPHarness("late")
    let vipguard = try FakeGuard(at: node.path)
    let started = node.start()
    try vipguard.accept()
    _ = try vipguard.receive()
    vipguard.send(.unusable("no interface is called eth0"))
    vipguard.disconnect()
    try await started.get()
    try await node.perform(.claim(Term(1), until: node.now + .seconds(1))).get()
    let response = try await node.takeEvents().first
    #expect(response == .refused(Term(1), .unavailable("no interface is called eth0")))
    #expect(node.problems == ["no interface is called eth0"])
    try vipguard.accept()
    guard case .hello = try vipguard.receive() else { throw FakeGuard.NoMessageError() }
    vipguard.send(ready: try ready())
    for _ in 0..<2000 where node.problems.last != .some(nil) { usleep(1000) }
    #expect(node.problems.last == .some(nil))
    try await node.stop()
  }

  @Test("the reason for which a guard rejects the connection is reported")
  func rejectedConnection() async throws {
    let node = try await InterfaceVIPHarness("rejected")
    let vipguard = try FakeGuard(at: node.path)
    let started = node.start()
    try vipguard.accept()
    _ = try vipguard.receive()
    vipguard.reject(because: "user 7 is not allowed")
    try await started.get()
    for _ in 0..<2000 where node.problems.isEmpty { usleep(1000) }
    #expect(node.problems.first??.contains("user 7 is not allowed") == true)
    try await node.stop()
  }

  @Test("without a guard a node starts, refuses every claim with the reason, and finds it later")
  func noGuard() async throws {
    let node = try await InterfaceVIPHarness("none")
    try await node.start().get()
    try await node.perform(.claim(Term(1), until: node.now + .seconds(1))).get()
    let response = try await node.takeEvents().first
    guard case .refused(Term(1), .unavailable(let reason)) = response else {
      Issue.record("answered \(String(describing: response))")
      return
    }
    #expect(reason.contains("no vipguard listens at \(node.path)"))
    let vipguard = try FakeGuard(at: node.path)
    try vipguard.accept()
    guard case .hello = try vipguard.receive() else { throw FakeGuard.NoMessageError() }
    try await node.stop()
  }

  @Test("claims, renews and announces without blocking; replies arrive as events")
  func claimRenewAnnounce() async throws {
    let (node, vipguard) = try await nodeHoldingVIP("talk")
    let later = node.now + .seconds(90)
    try await node.perform(.renew(Term(1), until: later)).get()
    #expect(try vipguard.receiveCommand() == .renew(Term(1), until: later))
    try await node.perform(.renew(Term(2), until: later)).get()
    try await node.perform(.announce(Term(1))).get()
    #expect(try vipguard.receiveCommand() == .announce(Term(1)))
    vipguard.send(.lost(Term(1), .carrier))
    try await waitFor(.lost(Term(1), .carrier), at: node)
    try await node.stop()
  }

  @Test("a release completes when the guard confirms it, without blocking the event loop")
  func release() async throws {
    let (node, vipguard) = try await nodeHoldingVIP("release")
    let released = node.perform(.release)
    #expect(try vipguard.receiveCommand() == .release(Term(1)))
    let isEarly = Mutex(true)
    released.whenComplete { _ in #expect(isEarly.withLock { !$0 }, "before the guard's word") }
    #expect(try await node.takeEvents() == [])
    isEarly.withLock { $0 = false }
    vipguard.send(.released(Term(1)))
    try await released.get()
    try await node.stop()
  }

  @Test("pitfall 61: an unacknowledged release completes once every lease has expired")
  func unacknowledgedRelease() async throws {
    let (node, vipguard) = try await nodeHoldingVIP("silent", for: .milliseconds(100))
    let end = node.now + .milliseconds(200)
    try await node.perform(.renew(Term(1), until: end)).get()
    try await node.perform(.release).get()
    #expect(node.now >= end)
    withExtendedLifetime(vipguard) {}
    try await node.stop()
  }

  @Test("losing the guard loses the VIP, and a release still waits for the lease to expire")
  func guardGone() async throws {
    let (node, vipguard) = try await nodeHoldingVIP("gone", for: .milliseconds(200))
    let end = node.now + .milliseconds(300)
    try await node.perform(.renew(Term(1), until: end)).get()
    vipguard.disconnect()
    try await waitFor(.lost(Term(1), .guardGone), at: node)
    try await node.perform(.release).get()
    #expect(node.now >= end)
    try await node.stop()
  }

  @Test("a release rejects a pending claim, even if the guard then grants it")
  func releaseWhileClaiming() async throws {
    let (node, vipguard) = try await connectedNode("open")
    try await node.perform(.claim(Term(1), until: node.now + .seconds(60))).get()
    _ = try vipguard.receiveCommand()
    let released = node.perform(.release)
    #expect(try vipguard.receiveCommand() == .release(Term(1)))
    vipguard.send(.claimed(Term(1)))
    vipguard.send(.released(Term(1)))
    try await released.get()
    #expect(try await node.takeEvents() == [.refused(Term(1), .busy)])
    try await node.stop()
  }

  @Test(
    "guard rejections are mapped to address rejections",
    arguments: [
      (AddressClaimRejection.late, VIPClaimRejection.busy), (.staleTerm(known: Term(9)), .busy),
      (.unavailable("x"), .unavailable("x")),
    ])
  func rejections(_ rejection: AddressClaimRejection, _ expected: VIPClaimRejection) async throws {
    let (node, vipguard) = try await connectedNode("refused\("\(rejection)".utf8.count)")
    try await node.perform(.claim(Term(1), until: node.now + .seconds(60))).get()
    vipguard.send(.refused(Term(1), rejection))
    try await waitFor(.refused(Term(1), expected), at: node)
    try await node.stop()
  }
}
