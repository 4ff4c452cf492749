import Determinism
import Glibc
import LinuxNetwork
import NetworkTypes
import Testing

extension KernelTests {
  @Suite("Neighbor discovery")
  struct NeighborDiscoveryKernelTests {
    static let addresses = ["10.77.0.100", "fd77::100"]

    @Test(
      "an announcement points neighbor caches to the new holder", arguments: addresses)
    func takeOver(text: String) async throws {
      let vip = try #require(IPAddress(text))
      let caches = try await NamespaceLab.run(hosts: 3) { lab in
        let client = lab.hosts[2]
        let old = try VIPHolder(vip, on: lab.hosts[0])
        try old.open()
        let listener = try lab.hosts[0].listen(on: vip, port: 7000)
        _ = try client.connect(to: vip, port: 7000, within: 1000)
        var caches = [try client.neighbor(vip) == lab.hosts[0].interface().hardwareAddress]
        try old.close()
        let new = try VIPHolder(vip, on: lab.hosts[1])
        try new.open()
        let hardware = try lab.hosts[1].interface().hardwareAddress
        try lab.hosts[1].withNamespace {
          try NeighborDiscoverySocket(for: vip, on: .named("eth0")).announce()
        }
        let learned = try NamespaceLab.wait(upTo: 100) { try client.neighbor(vip) == hardware }
        caches.append(learned != nil)
        withExtendedLifetime(listener) {}
        return caches
      }
      #expect(caches == [true, true])
    }

    @Test("a host with a closed fence still learns the new holder", arguments: addresses)
    func formerHolder(text: String) async throws {
      let vip = try #require(IPAddress(text))
      let learns = try await NamespaceLab.run(hosts: 2) { lab in
        let (former, holder) = (lab.hosts[0], lab.hosts[1])
        _ = try VIPHolder(standbyFor: vip, on: former)
        let unusedMAC = "02:00:00:00:00:99"
        try former.ip("neighbour replace \(vip) dev eth0 lladdr \(unusedMAC) nud stale")
        let open = try VIPHolder(vip, on: holder)
        try open.open()
        try holder.withNamespace {
          try NeighborDiscoverySocket(for: vip, on: .named("eth0")).announce()
        }
        let hardware = try holder.interface().hardwareAddress
        return try NamespaceLab.wait(upTo: 100) { try former.neighbor(vip) == hardware } != nil
      }
      #expect(learns)
    }

    @Test(
      "claims, probes and queries are distinguished; own frames are ignored",
      arguments: addresses)
    func events(text: String) async throws {
      let vip = try #require(IPAddress(text))
      let received = try await NamespaceLab.run(hosts: 2) { lab in
        let listener = try lab.hosts[0].withNamespace {
          try NeighborDiscoverySocket(for: vip, on: .named("eth0"))
        }
        let otherHost = try lab.hosts[1].withNamespace {
          try NeighborDiscoverySocket(for: vip, on: .named("eth0"))
        }
        let hardware = otherHost.interface.hardwareAddress
        var received: [NeighborEvent] = []
        // A connection attempt makes the other host's kernel send an ARP or NDP query.
        let actions = [
          otherHost.probe, otherHost.announce,
          { _ = try lab.hosts[1].connect(to: vip, port: 7000, within: 5) },
        ]
        for action in actions {
          try action()
          var new: [NeighborEvent] = []
          _ = try NamespaceLab.wait(upTo: 300) {
            new += try listener.receive()
            return !new.isEmpty
          }
          received += new.prefix(1)
          // Drain the second frame: IPv4 announces with both an ARP request and a reply.
          _ = try NamespaceLab.wait(upTo: 5) { try !listener.receive().isEmpty }
        }
        try listener.probe()
        try listener.announce()
        return (received, hardware, try listener.receive())
      }
      let (events, hardware, own) = received
      #expect(
        events == [.probed(by: hardware), .claimed(by: hardware), .requested(by: hardware)])
      #expect(own.isEmpty)
    }

    @Test("receiving resumes after the interface comes back up")
    func linkDown() async throws {
      let vip = try #require(IPAddress("10.77.0.100"))
      let received = try await NamespaceLab.run(hosts: 2) { lab in
        let listener = try lab.hosts[0].withNamespace {
          try NeighborDiscoverySocket(for: vip, on: .named("eth0"))
        }
        try lab.hosts[0].ip("link set eth0 down")
        let whileDown = try listener.receive()
        try lab.hosts[0].ip("link set eth0 up")
        let otherHost = try lab.hosts[1].withNamespace {
          try NeighborDiscoverySocket(for: vip, on: .named("eth0"))
        }
        let again = try NamespaceLab.wait(upTo: 2000) {
          try otherHost.probe()
          return try !listener.receive().isEmpty
        }
        return (whileDown.isEmpty, again != nil)
      }
      #expect(received.0)
      #expect(received.1)
    }

    @Test(
      "one socket reports claims for the watched addresses only", arguments: addresses, [1, 2048])
    func sharedSocket(text: String, count: Int) async throws {
      try await NamespaceLab.run(hosts: 2, text) { lab, vip in
        let (own, other) = (try lab.hosts[0].interface(), try lab.hosts[1].interface())
        let listener = try lab.hosts[0].withNamespace { try NetworkSegments() }
        let sender = try lab.hosts[1].withNamespace { try NetworkSegments() }
        let all = vip.series(count + 1)
        func claims(watchingOn index: Int32, isAllowed: Bool = true) throws -> Set<IPAddress> {
          try lab.hosts[0].withNamespace {
            try listener.listen(for: Set(all.dropLast().map { .init($0, on: index) }))
          }
          for address in [all[0], all[count - 1], all[count]] {
            try sender.probe(address, from: other.hardwareAddress, on: other.index)
            try sender.announce(address, at: other.hardwareAddress, on: other.index) { isAllowed }
          }
          usleep(50_000)
          return Set(
            try listener.receive().claims.filter { $0.by == other.hardwareAddress }.map(\.address))
        }
        try lab.check(
          claims(watchingOn: own.index) == [all[0], all[count - 1]], "both are claimed")
        try lab.check(claims(watchingOn: own.index, isAllowed: false) == [], "probes claim nothing")
        for address in [all[0], all[count]] {
          try sender.probe(address, from: other.hardwareAddress, on: other.index)
        }
        usleep(50_000)
        try lab.check(
          listener.receive().probes.map(\.address) == (vip.family == .v4 ? [all[0]] : []),
          "ARP probes are reported")
        try lab.check(claims(watchingOn: 1) == [], "other interfaces are ignored")
      }
    }
  }
}
