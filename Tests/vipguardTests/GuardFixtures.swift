import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@testable import AddressGuard

/// Sample values shared by the guard tests.
enum GuardFixtures {
  static let address = "10.77.0.100"

  static func hardware(_ last: UInt8) throws -> HardwareAddress {
    try #require(HardwareAddress(bytes: [2, 0, 0, 0, 0, last]))
  }

  static func interfaceAddress(_ address: String = address) throws -> GuardHello.InterfaceAddress {
    .init(address: try #require(IPAddress(address)), interface: "eth0")
  }

  static func hello(
    cluster: UInt64 = 1, _ addresses: [String] = [address], lifetime: UInt8 = 2
  ) throws -> GuardHello {
    GuardHello(
      cluster: ClusterID(cluster, epoch: 1), node: NodeID(1),
      addresses: try addresses.map(interfaceAddress),
      lifetimeSeconds: lifetime, port: 7379)
  }

  static func ms(_ count: UInt64) -> TimeSpan { .milliseconds(count) }
}

/// A `GuardPolicy` on a fake host network, with shorthands for requests.
struct GuardHarness {
  let host: FakeHostNetwork
  let policy: GuardPolicy<FakeHostNetwork>

  /// Completes the handshake unless `sendsHello` is false.
  init(
    tier: GuardFencingTier = .fence, hello: GuardHello? = nil, sendsHello: Bool = true
  ) throws {
    host = try FakeHostNetwork(tier: tier)
    policy = GuardPolicy(kernel: host)
    if sendsHello {
      let replies = try policy.receive(.hello(hello ?? GuardFixtures.hello()))
      guard case .ready = replies.first else {
        Issue.record("no welcome: \(replies)")
        return
      }
      _ = host.takeActions()
    }
  }

  func claim(_ term: UInt64, for span: TimeSpan) throws -> [GuardReply] {
    try policy.receive(.claim(Term(term), until: host.clock + span))
  }

  func renew(_ term: UInt64, for span: TimeSpan) throws -> [GuardReply] {
    try policy.receive(.renew(Term(term), until: host.clock + span))
  }

  /// Advances the clock by `span`, firing each timer that is due, and returns the replies.
  func advance(_ span: TimeSpan) throws -> [GuardReply] {
    let end = host.clock + span
    var replies: [GuardReply] = []
    while true {
      let next = min(max(policy.nextDeadline, host.clock), end)
      host.clock = next
      if policy.nextDeadline <= host.clock { replies += try policy.tick() }
      if host.clock >= end { return replies }
    }
  }

  /// Claims, and waits until the claim is granted.
  func acquire(_ term: UInt64, for span: TimeSpan) throws {
    let replies = try claim(term, for: span) + advance(Limits.probeTimeout)
    #expect(replies.contains(.claimed(Term(term))))
    _ = host.takeActions()
  }
}
