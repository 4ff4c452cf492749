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
        _ = try old.fence.open(until: BootClock.now() + .seconds(30))
        let listener = try lab.hosts[0].listen(on: vip, port: 7000)
        _ = try client.connect(to: vip, port: 7000, within: 1000)
        var caches = [try client.neighbor(vip) == lab.hosts[0].interface().hardwareAddress]
        try old.fence.close()
        let new = try VIPHolder(vip, on: lab.hosts[1])
        _ = try new.fence.open(until: BootClock.now() + .seconds(30))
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
        let fence = try former.withNamespace { try AddressFence(for: vip, on: .named("eth0")) }
        try fence.install()
        let unusedMAC = "02:00:00:00:00:99"
        try former.ip("neighbour replace \(vip) dev eth0 lladdr \(unusedMAC) nud stale")
        let open = try VIPHolder(vip, on: holder)
        _ = try open.fence.open(until: BootClock.now() + .seconds(30))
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
  }

  @Suite("Interface monitor")
  struct InterfaceMonitorKernelTests {
    static let addresses = ["10.77.0.100", "fd77::100"]

    @Test("external removal of the address is reported", arguments: addresses)
    func removed(text: String) async throws {
      let vip = try #require(IPAddress(text))
      let events = try await NamespaceLab.run(hosts: 1) { lab in
        let host = lab.hosts[0]
        let monitor = try host.withNamespace { try InterfaceMonitor(for: vip, on: .named("eth0")) }
        let lease = try host.withNamespace { try AddressLease(vip, on: .named("eth0")) }
        try lease.renew(seconds: 60)
        try lease.renew(seconds: 60)
        let own = try monitor.events()
        try host.ip("address delete \(vip)/\(vip.bytes.count * 8) dev eth0")
        return (own, try monitor.gather(1))
      }
      #expect(events.0 == [])
      #expect(events.1 == [.addressRemoved])
    }

    @Test("carrier loss and recovery are each reported once")
    func carrier() async throws {
      let vip = try #require(IPAddress("10.77.0.100"))
      let events = try await NamespaceLab.run(hosts: 1) { lab in
        let host = lab.hosts[0]
        let monitor = try host.withNamespace { try InterfaceMonitor(for: vip, on: .named("eth0")) }
        try lab.unplug(host)
        let down = try monitor.gather(1)
        try lab.plug(host)
        return [down, try monitor.gather(1)]
      }
      #expect(events == [[.carrier(false)], [.carrier(true)]])
    }

    @Test("adding the address to another interface is reported")
    func taken() async throws {
      let vip = try #require(IPAddress("10.77.0.100"))
      let events = try await NamespaceLab.run(hosts: 1) { lab in
        let monitor = try lab.hosts[0].withNamespace {
          try InterfaceMonitor(for: vip, on: .named("eth0"))
        }
        try lab.hosts[0].ip("address add 10.77.0.100/8 dev lo")
        return try monitor.gather(1)
      }
      #expect(events == [.addressTaken(interface: 1)])
    }

    @Test("a buffer overrun is reported, and later events are delivered")
    func overrun() async throws {
      let vip = try #require(IPAddress("10.77.0.100"))
      let observed = try await NamespaceLab.run(hosts: 1) { lab in
        let host = lab.hosts[0]
        let monitor = try host.withNamespace { try InterfaceMonitor(for: vip, on: .named("eth0")) }
        // Each change causes a notification, and the kernel buffers about 200 KiB per listener.
        for round in 0..<4 {
          try host.ip(
            (0..<250).flatMap { number in
              let address = "10.\(round).\(number).1/32 dev lo"
              return ["address add \(address)", "address delete \(address)"]
            })
        }
        let first = try monitor.events()
        try lab.unplug(host)
        return (first, try monitor.gather(1))
      }
      #expect(observed == ([.overrun], [.carrier(false)]))
    }

    @Test("the loss of the interface is noticed")
    func interfaceGone() async throws {
      let vip = try #require(IPAddress("10.77.0.100"))
      let events = try await NamespaceLab.run(hosts: 1) { lab in
        let monitor = try lab.hosts[0].withNamespace {
          try InterfaceMonitor(for: vip, on: .named("eth0"))
        }
        try lab.hosts[0].ip("link delete eth0")
        return try monitor.gather(2)
      }
      #expect(events == [.carrier(false), .interfaceGone])
    }
  }
}

extension InterfaceMonitor {
  /// Collects `count` events, waiting up to 3 s because the kernel reports carrier changes only
  /// once a second.
  fileprivate func gather(_ count: Int) throws -> [NetworkEvent] {
    var gathered: [NetworkEvent] = []
    _ = try NamespaceLab.wait(upTo: 3000) {
      gathered += try events()
      return gathered.count >= count
    }
    return gathered
  }
}
