import Determinism
import Glibc
import GuardProtocol
import LinuxNetwork
import NetworkTypes
import RaftTypes
import TestTraits
import Testing

@testable import AddressGuard

/// The guard over the real kernel, seen from the other end of the cable. What a body finds out is
/// returned and expected outside: its thread belongs to no test.
@Suite(
  "The guard and the kernel", .realTime, .serialized, .timeLimit(.minutes(1)),
  .enabled(if: OwnNetwork.isPossible, "needs root to make network namespaces"))
struct KernelTests {
  /// A keeper that has said hello, and the view from the neighbour's side.
  private final class Scene {
    let machine = LinuxMachine()
    let keeper: Keeper<LinuxMachine>
    let neighbour: Segment
    let address: IPAddress

    init(_ text: String, in network: OwnNetwork) throws {
      let address = IPAddress(text) ?? .unspecified(.v4)
      self.address = address
      neighbour = try network.outside { try Segment(for: address, on: .named("peer0")) }
      keeper = Keeper(kernel: machine)
      let replies = try keeper.receive(.hello(Sample.hello([text])))
      guard case .ready = replies.first else {
        throw OwnNetwork.Failure(description: "no welcome: \(replies)")
      }
    }

    /// Whether somebody answers for the address within 50 ms.
    var isAnswered: Bool {
      get throws {
        _ = try neighbour.receive()
        try neighbour.probe()
        return try OwnNetwork.wait(upTo: 50) {
          try neighbour.receive().contains { if case .claimed = $0 { true } else { false } }
        }
      }
    }

    /// Claims for so long, and waits for the answer.
    func claim(_ term: UInt64, for span: TimeSpan) throws -> Bool {
      var replies = try keeper.receive(.claim(Term(term), until: BootClock.now() + span))
      return try OwnNetwork.wait(upTo: 100) {
        replies += try turn()
        return replies.contains(.claimed(Term(term)))
      }
    }

    /// One turn of the guard's loop.
    func turn() throws -> [GuardReply] {
      var replies: [GuardReply] = []
      for event in machine.events() { replies += try keeper.notice(event) }
      return replies + (try keeper.pass())
    }

    /// Turns until the reply comes.
    func hears(_ reply: GuardReply, within milliseconds: Int) throws -> Bool {
      try OwnNetwork.wait(upTo: milliseconds) { try turn().contains(reply) }
    }
  }

  private static let addresses = [Sample.address, "fd77::100"]

  @Test("nobody answers before a claim, the holder does, and nobody after", arguments: addresses)
  func wholeLife(_ text: String) async throws {
    let answers = try await OwnNetwork.run { network in
      let scene = try Scene(text, in: network)
      let before = try scene.isAnswered
      let isClaimed = try scene.claim(1, for: .seconds(5))
      let during = try scene.isAnswered
      let released = try scene.keeper.receive(.release(Term(1)))
      let after = try scene.isAnswered
      try scene.keeper.clientGone(isDead: false)
      let left = try Leftovers.addresses()
      return [before, isClaimed, during, released == [.released(Term(1))], after, !left.isEmpty]
    }
    #expect(answers == [false, true, true, true, false, false])
  }

  @Test("pitfall 61: a guard that is frozen answers no longer than its lease", arguments: addresses)
  func frozen(_ text: String) async throws {
    let answers = try await OwnNetwork.run { network in
      let scene = try Scene(text, in: network)
      let isClaimed = try scene.claim(1, for: .milliseconds(300))
      let during = try scene.isAnswered
      // From here on the guard does nothing at all. The lease runs on the kernel's clock, which no
      // test can turn: its end has to be sat out.
      usleep(300_000)
      return [isClaimed, during, try scene.isAnswered]
    }
    #expect(answers == [true, true, false])
  }

  /// What other programs do to the fence of `Sample.address`.
  private static let flushes = [
    "nft flush ruleset", "nft delete table netdev quoin_0a4d0064",
    "nft flush table netdev quoin_0a4d0064", "ip link delete spare0 && nft flush ruleset",
  ]

  @Test(
    "a claim or a renewal after a firewall reload succeeds, and the fence still closes",
    arguments: flushes, [false, true])
  func firewallReload(_ command: String, whileHolding: Bool) async throws {
    let answers = try await OwnNetwork.run { network in
      try OwnNetwork.ip("link add spare0 type veth peer name spare1")
      let scene = try Scene(Sample.address, in: network)
      var until = BootClock.now() + .seconds(2)
      var isHeld = try !whileHolding || scene.claim(1, for: .seconds(2))
      try OwnNetwork.shell(command)
      if whileHolding {
        until = until + .milliseconds(100)
        isHeld = try isHeld && scene.keeper.receive(.renew(Term(1), until: until)).isEmpty
        // A renewal does not notice missing rules in a table that exists; the periodic check does.
        usleep(1_000_000)
        _ = try scene.turn()
      } else {
        until = BootClock.now() + .milliseconds(500)
        isHeld = try scene.claim(1, for: .milliseconds(500))
      }
      let during = try scene.isAnswered
      // The guard is frozen from here on, and the address outlives the lease.
      try scene.machine.keep(Sample.place())
      _ = OwnNetwork.wait(upTo: 3000) { BootClock.now() > until }
      return [isHeld, during, try scene.isAnswered]
    }
    #expect(answers == [true, true, false])
  }

  @Test(
    "a standby restores its fence and its load balancer rules by itself",
    arguments: [
      "nft flush ruleset", "nft delete table ip quoin_0a4d0064",
      "nft flush chain ip quoin_0a4d0064 to_backend",
      // Another table of the same name, with as many rules.
      "nft delete table ip quoin_0a4d0064 && "
        + "nft 'table ip quoin_0a4d0064 { chain c { counter; counter; counter; counter; }; }'",
    ])
  func standbyRestoresRules(_ command: String) async throws {
    let outcome = try await OwnNetwork.run { network in
      try OwnNetwork.shell("echo 1 >/proc/sys/net/ipv4/ip_forward")
      let scene = try Scene(Sample.address, in: network)
      let backend = Forwarding.Target(IPAddress("10.77.0.4") ?? .unspecified(.v4), port: 8080)
      let rules = Forwarding(
        port: 80, isUDP: false, seed: 1, targets: [backend],
        buckets: Array(repeating: 0, count: Forwarding.bucketCount))
      var replies = try scene.keeper.receive(.forward(rules))
      try OwnNetwork.shell(command)
      usleep(1_000_000)
      replies += try scene.turn()
      for word in ["@live", "dnat", "8080"] {
        try OwnNetwork.shell("nft list ruleset | grep \(word) >/dev/null")
      }
      // The restored fence is closed.
      try scene.machine.keep(Sample.place())
      return [replies.isEmpty, try scene.isAnswered]
    }
    #expect(outcome == [true, false])
  }

  @Test("what a guard that was killed has left is no obstacle to the next one")
  func leftovers() async throws {
    let answers = try await OwnNetwork.run { network in
      let first = try Scene(Sample.address, in: network)
      let isClaimed = try first.claim(1, for: .seconds(5))
      // Dropped as it is: its sockets close, what it configured stays.
      let second = try Scene(Sample.address, in: network)
      return [isClaimed, try second.isAnswered, try second.claim(2, for: .seconds(5))]
    }
    #expect(answers == [true, false, true])
  }

  @Test("pitfall 70: a stranger's answer refuses a claim, and raises the alarm of a holder")
  func stranger() async throws {
    let (refusal, alarm) = try await OwnNetwork.run { network in
      let scene = try Scene(Sample.address, in: network)
      let stranger = scene.neighbour.interface.hardwareAddress
      var replies = try scene.keeper.receive(
        .claim(Term(1), until: BootClock.now() + .seconds(5)))
      try scene.neighbour.announce()
      let isRefused = try OwnNetwork.wait(upTo: 100) {
        replies += try scene.turn()
        return replies.contains(.refused(Term(1), .conflict(stranger)))
      }
      guard try scene.claim(1, for: .seconds(5)) else { return (isRefused, false) }
      try scene.neighbour.announce()
      return (isRefused, try scene.hears(.conflict(scene.address, stranger), within: 100))
    }
    #expect(refusal && alarm)
  }

  @Test("an address that somebody deletes is put back; a cable that is pulled ends the hold")
  func disturbances() async throws {
    let (isBack, isLost) = try await OwnNetwork.run { network in
      let scene = try Scene(Sample.address, in: network)
      guard try scene.claim(1, for: .seconds(30)) else { return (false, false) }
      try OwnNetwork.ip("address del \(Sample.address)/32 dev eth0")
      let isBack = try OwnNetwork.wait(upTo: 1000) {
        _ = try scene.turn()
        return try scene.isAnswered
      }
      try network.outside { try OwnNetwork.ip("link set peer0 down") }
      return (isBack, try scene.hears(.lost(Term(1), .carrier), within: 3000))
    }
    #expect(isBack && isLost)
  }

  @Test("an address that is given up does not keep the guard from the others")
  func givingUp() async throws {
    let spans = try await OwnNetwork.run { _ in
      let gates = GateSocket()
      defer { withExtendedLifetime(gates) {} }
      var spans: [TimeSpan] = []
      for number in 101...120 {
        let keeper = Keeper(kernel: LinuxMachine(gates: gates))
        let replies = try keeper.receive(.hello(Sample.hello(["10.77.0.\(number)"])))
        guard case .ready = replies.first else {
          throw OwnNetwork.Failure(description: "no welcome: \(replies)")
        }
        let began = BootClock.now()
        try keeper.clientGone(isDead: true)
        spans.append(BootClock.now().since(began))
      }
      return spans
    }
    // A busy machine delays some of them; waiting for the kernel would delay all.
    #expect(spans.contains { $0 < TimeSpan.milliseconds(4) })
  }

  @Test("what cannot be held is refused in words that say what to do")
  func unusable() async throws {
    let said = try await OwnNetwork.run { _ in
      var said: [String] = []
      func greet(_ interface: String, _ address: String) throws {
        let place = GuardHello.Place(
          address: IPAddress(address) ?? .unspecified(.v4), interface: interface)
        let hello = GuardHello(
          cluster: ClusterID(1, epoch: 1), node: NodeID(1), places: [place], lifetimeSeconds: 2,
          port: 7379)
        guard
          case .unusable(let reason) = try Keeper(kernel: LinuxMachine()).receive(.hello(hello))
            .first
        else { return said.append("welcome") }
        said.append(reason)
      }
      try greet("eth7", "10.77.0.100")
      try greet("lo", "10.77.0.100")
      try OwnNetwork.ip("address add 10.77.0.9/32 dev lo")
      try greet("eth0", "10.77.0.9")
      try greet("eth0", "10.77.0.100")
      return said
    }
    #expect(said[0].contains("interface eth7 does not exist"))
    #expect(said[1].contains("lo is not an Ethernet interface"))
    #expect(said[2].contains("already configured on lo"))
    #expect(said[3] == "welcome")
  }
}
