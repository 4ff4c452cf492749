import Determinism
import Glibc
import GuardCore
import GuardProtocol
import LinuxNetwork
import NetworkTypes
import ProcessSupport
import RaftTypes
import TestTraits
import Testing

@testable import AddressGuard

/// Tests the guard against the real kernel, observed from a neighbor. Each closure returns its
/// observations for checking outside, because its thread is not associated with a test.
@Suite(
  "The guard and the kernel", .realTime, .serialized, .timeLimit(.minutes(1)),
  .enabled(if: IsolatedNetwork.isSupported, "needs root to make network namespaces"))
struct KernelTests {
  /// A guard that has answered a handshake, and a neighbor that probes its address.
  private final class KernelHarness {
    let host: LinuxHostNetwork
    private(set) lazy var reconciler = GuardReconciler(
      kernel: host,
      settings: GuardSettings(networks: [IPNetwork(address, length: 8)].compactMap(\.self))
    ) { [unowned self] in
      guard case .send(let packet, _) = $0 else { return }
      for reply in packet.envelopes.map(\.message) {
        switch reply {
        case .condition(let found): problem[found.kind] = found.reason
        case .renewed, .backends, .flows: break
        default: replies.append(reply)
        }
      }
    }
    let neighbor: NeighborDiscoverySocket
    let address: IPAddress
    /// Why the guard cannot use the address.
    var rejection: String? { problem[.addressUsable].flatMap { $0.isEmpty ? nil : $0 } }
    private(set) var problem: [HostCondition.Kind: String] = [:]
    private var replies: [GuardReply] = []

    init(_ text: String, on interface: String = "eth0", in network: IsolatedNetwork) throws {
      let address = IPAddress(text) ?? .unspecified(.v4)
      self.address = address
      neighbor = try network.onNeighbor {
        try NeighborDiscoverySocket(for: address, on: .named("peer0"))
      }
      host = try LinuxHostNetwork()
      reconciler.connect(1, process: 1, user: 0)
      let hello = GuardHello(
        cluster: ClusterID(1, epoch: 1), node: NodeID(1),
        addresses: [.init(address: address, interface: interface)], lifetimeSeconds: 60, port: 7379)
      _ = try send(.serve(hello)) + runIteration()
    }

    func send(_ request: GuardRequest) throws -> [GuardReply] {
      try reconciler.receive(GuardPacket([.init(request, on: 1)]), from: 1)
      defer { replies = [] }
      return replies
    }

    /// Runs the event loop until the shell command succeeds.
    func run(until command: String) throws -> Bool {
      try IsolatedNetwork.wait(upTo: 1000) {
        _ = try runIteration()
        return (try? IsolatedNetwork.shell(command)) != nil
      }
    }

    /// Whether a probe for the address is answered within 50 ms.
    var isAnswered: Bool {
      get throws {
        _ = try neighbor.receive()
        try neighbor.probe()
        return try IsolatedNetwork.wait(upTo: 50) {
          try neighbor.receive().contains { if case .claimed = $0 { true } else { false } }
        }
      }
    }

    /// Claims the address for `span` and returns whether the claim was granted.
    func claim(_ term: UInt64, for span: TimeSpan) throws -> Bool {
      var replies = try send(.claim(Term(term), until: BootClock.now() + span))
      return try IsolatedNetwork.wait(upTo: 100) {
        replies += try runIteration()
        return replies.contains(.claimed(Term(term)))
      }
    }

    /// Makes this host a former holder, because other standbys have no fence.
    func holdAndRelease() throws {
      try #require(try claim(1, for: .seconds(2)))
      _ = try send(.release(Term(1))) + runIteration()
    }

    /// Runs one iteration of the guard's event loop.
    func runIteration() throws -> [GuardReply] {
      for event in host.events() { reconciler.handle(event) }
      try reconciler.tick()
      defer { replies = [] }
      return replies
    }

    /// Runs the event loop until it produces `reply`. Returns false on timeout.
    func receives(_ reply: GuardReply, within milliseconds: Int) throws -> Bool {
      try IsolatedNetwork.wait(upTo: milliseconds) { try runIteration().contains(reply) }
    }
  }

  private static let address = "10.77.0.100"
  private static let addresses = [address, "fd77::100"]

  @Test("probes are answered only between claim and release", arguments: addresses)
  func lifecycle(_ text: String) async throws {
    let responses = try await IsolatedNetwork.run { network in
      let harness = try KernelHarness(text, in: network)
      let before = try harness.isAnswered
      let isClaimed = try harness.claim(1, for: .seconds(5))
      let during = try harness.isAnswered
      let released = try harness.send(.release(Term(1)))
      let after = try harness.isAnswered
      try harness.reconciler.shutDown()
      try IsolatedNetwork.shell("! { nft list ruleset; ip address; } | grep -e quoin -e \(text)")
      return [before, isClaimed, during, released == [.released(Term(1))], after]
    }
    #expect(responses == [false, true, true, true, false])
  }

  @Test("pitfall 61: a guard that is frozen answers no longer than its lease", arguments: addresses)
  func frozen(_ text: String) async throws {
    let responses = try await IsolatedNetwork.run { network in
      let harness = try KernelHarness(text, in: network)
      let isClaimed = try harness.claim(1, for: .seconds(1))
      let during = try harness.isAnswered
      // The guard is frozen from here on. The lease uses the kernel's clock, so the test must wait
      // in real time.
      usleep(1_000_000)
      return [isClaimed, during, try harness.isAnswered]
    }
    #expect(responses == [true, true, false])
  }

  /// Commands with which other programs destroy the fence.
  private static let flushes = [
    "nft flush ruleset", "nft delete $(nft list tables arp)", "nft flush $(nft list tables arp)",
    "ip link delete spare0 && nft flush ruleset",
  ]

  @Test(
    "a claim or a renewal after a firewall reload succeeds, and the fence still closes",
    arguments: flushes, [false, true])
  func firewallReload(_ command: String, whileHolding: Bool) async throws {
    let responses = try await IsolatedNetwork.run { network in
      try IsolatedNetwork.ip("link add spare0 type veth peer name spare1")
      let harness = try KernelHarness(Self.address, in: network)
      var until = BootClock.now() + .seconds(2)
      var isHeld = try !whileHolding || harness.claim(1, for: .seconds(2))
      if !whileHolding { try harness.holdAndRelease() }
      try IsolatedNetwork.shell(command)
      if whileHolding {
        until = until + .milliseconds(100)
        isHeld = try isHeld && harness.send(.renew(Term(1), until: until)).isEmpty
      } else {
        until = BootClock.now() + .seconds(1)
        isHeld = try harness.claim(2, for: .seconds(1))
      }
      let during = try harness.isAnswered
      // The guard is frozen from here on, and the address outlives the lease.
      _ = IsolatedNetwork.wait(upTo: 3000) { BootClock.now() > until }
      return [isHeld, during, try harness.isAnswered]
    }
    #expect(responses == [true, true, false])
  }

  @Test(
    "a holder restores its load balancer rules by itself, and a former holder its closed fence",
    arguments: [
      "nft flush ruleset", "nft flush ruleset inet",
      "nft flush $(nft list tables inet | grep guard)",
      // Another table of the same name.
      "t=$(nft list tables inet | grep guard) && nft \"delete $t; $t { chain c { counter; }; }\"",
    ], [false, true])
  func restoresRules(_ command: String, isHolder: Bool) async throws {
    let outcome = try await IsolatedNetwork.run { network in
      try IsolatedNetwork.shell("echo 1 >/proc/sys/net/ipv4/ip_forward")
      let harness = try KernelHarness(Self.address, in: network)
      let backend = PortForwardingRule.Target(
        IPAddress("10.77.0.4") ?? .unspecified(.v4), port: 8080)
      let rules = PortForwardingRule(
        port: 80, isUDP: false, seed: 1, targets: [backend],
        buckets: Array(repeating: 0, count: PortForwardingRule.bucketCount))
      _ = try harness.send(.forward([rules]))
      if isHolder {
        _ = try harness.claim(1, for: .seconds(30))
      } else {
        try harness.holdAndRelease()
      }
      try IsolatedNetwork.shell(command)
      let isRestored = try harness.run(
        until: "nft list ruleset inet | grep \(isHolder ? "dnat" : "drop") >/dev/null")
      if !isHolder { try IsolatedNetwork.ip("address add \(Self.address)/32 dev eth0") }
      return [isRestored, try harness.isAnswered]
    }
    #expect(outcome == [true, isHolder])
  }

  @Test("state left by a killed guard does not block the next one")
  func leftovers() async throws {
    let responses = try await IsolatedNetwork.run { network in
      let isClaimed = try KernelHarness(Self.address, in: network).claim(1, for: .seconds(5))
      // The first guard is dropped without cleanup: its sockets close and its kernel state remains.
      let second = try KernelHarness(Self.address, in: network)
      return [isClaimed, try second.isAnswered, try second.claim(2, for: .seconds(5))]
    }
    #expect(responses == [true, false, true])
  }

  @Test("pitfall 70: a conflict rejects a claim, and is reported by a holder")
  func conflict() async throws {
    let (rejection, reportsConflict) = try await IsolatedNetwork.run { network in
      let harness = try KernelHarness(Self.address, in: network)
      let otherHost = harness.neighbor.interface.hardwareAddress
      var replies = try harness.send(
        .claim(Term(1), until: BootClock.now() + .seconds(5)))
      try harness.neighbor.announce()
      let isRefused = try IsolatedNetwork.wait(upTo: 100) {
        replies += try harness.runIteration()
        return replies.contains(.refused(Term(1), .conflict(otherHost)))
      }
      guard try harness.claim(1, for: .seconds(5)) else { return (isRefused, false) }
      try harness.neighbor.announce()
      return (isRefused, try harness.receives(.conflict(harness.address, otherHost), within: 100))
    }
    #expect(rejection && reportsConflict)
  }

  @Test("a deleted address is restored; carrier loss ends the lease")
  func addressAndCarrierLoss() async throws {
    let (isBack, isLost) = try await IsolatedNetwork.run { network in
      let harness = try KernelHarness(Self.address, in: network)
      guard try harness.claim(1, for: .seconds(30)) else { return (false, false) }
      try IsolatedNetwork.ip("address del \(Self.address)/32 dev eth0")
      let isBack = try IsolatedNetwork.wait(upTo: 1000) {
        _ = try harness.runIteration()
        return try harness.isAnswered
      }
      try network.onNeighbor { try IsolatedNetwork.ip("link set peer0 down") }
      return (isBack, try harness.receives(.lost(Term(1), .carrier), within: 3000))
    }
    #expect(isBack && isLost)
  }

  @Test("tearing down one address does not block the guard")
  func teardownDoesNotBlock() async throws {
    let spans = try await IsolatedNetwork.run { network in
      var spans: [TimeSpan] = []
      for number in 101...120 {
        let harness = try KernelHarness("10.77.0.\(number)", in: network)
        defer { withExtendedLifetime(harness) {} }
        guard try harness.claim(1, for: .seconds(5)) else { continue }
        let startTime = BootClock.now()
        try harness.reconciler.disconnect(1, isDead: true)
        spans.append(BootClock.now().since(startTime))
      }
      return spans
    }
    // Machine load delays some teardowns, but blocking on the kernel would delay all of them.
    Timing.expect(try #require(spans.min()), below: .milliseconds(4))
  }

  @Test("an unusable address or interface is rejected with a specific message")
  func unusable() async throws {
    let messages = try await IsolatedNetwork.run { network in
      var messages: [String] = []
      func sendHello(_ interface: String, _ address: String) throws {
        messages.append(
          try KernelHarness(address, on: interface, in: network).rejection ?? "welcome")
      }
      try sendHello("eth7", "10.77.0.100")
      try sendHello("lo", "10.77.0.100")
      try IsolatedNetwork.ip("address add 10.77.0.9/32 dev lo")
      try sendHello("eth0", "10.77.0.9")
      try sendHello("eth0", "10.77.0.100")
      return messages
    }
    #expect(messages[0].contains("interface eth7 does not exist"))
    #expect(messages[1].contains("lo is not an Ethernet interface"))
    #expect(messages[2].contains("already configured on lo"))
    #expect(messages[3] == "welcome")
  }
}
