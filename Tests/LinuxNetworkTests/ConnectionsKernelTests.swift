import Determinism
import Glibc
import LinuxNetwork
import NetworkTypes
import Testing

extension KernelTests {
  @Suite("Connections")
  struct ConnectionsKernelTests {
    static let addresses = ["10.77.0.100", "fd77::100"]

    @Test(
      "a reset reaches every client of the address, and spares the listener and other addresses",
      arguments: addresses)
    func reset(text: String) async throws {
      let vip = try #require(IPAddress(text))
      let hostAddress = try #require(IPAddress(text.contains(":") ? "fd77::1" : "10.77.0.1"))
      let observed = try await NamespaceLab.run(hosts: 2) { lab in
        let (server, client) = (lab.hosts[0], lab.hosts[1])
        let holder = try VIPHolder(vip, on: server)
        try holder.open()
        let listener = try server.listen(on: vip, port: 7000)
        let other = try server.listen(on: hostAddress, port: 7000)
        let idle = try NamespaceLab.require(
          try client.connect(to: vip, port: 7000, within: 1000))
        let writing = try NamespaceLab.require(
          try client.connect(to: vip, port: 7000, within: 1000))
        let elsewhere = try NamespaceLab.require(
          try client.connect(to: hostAddress, port: 7000, within: 1000))
        _ = writing.send("question")
        let accepted = [listener, listener, other].map { $0.accept(within: 1000) }
        let flows = try server.withNamespace { try TCPConnections.flows(to: vip, port: 7000) }
        let count = try server.withNamespace { try TCPConnections.reset(to: [vip]) }
        var observed: [Bool] = [
          flows.count == 2 && flows.allSatisfy { $0.local == vip && $0.localPort == 7000 },
          try server.withNamespace { try TCPConnections.flows(to: vip, port: 7001) }.isEmpty,
          count == 2, idle.isReset(within: 500), writing.isReset(within: 500),
          !elsewhere.isReset(within: 50),
        ]
        observed.append(try client.connect(to: vip, port: 7000, within: 1000) != nil)
        withExtendedLifetime(accepted) {}
        return observed
      }
      #expect(observed == [Bool](repeating: true, count: 7))
    }

    @Test(
      "only an open socket in this namespace has a user",
      arguments: [("10.77.0.1", "0.0.0.0"), ("10.77.0.1", "::"), ("fd77::1", "::")])
    func remoteUser(text: String, wildcard: String) async throws {
      let address = try #require(IPAddress(text))
      let listening = try #require(IPAddress(wildcard))
      let users = try await NamespaceLab.run(hosts: 2) { lab in
        let server = lab.hosts[0]
        try server.ip("link set lo up")
        let listener = try server.listen(on: listening, port: 7000)
        func user(_ flow: Flow) throws -> UInt32? {
          try server.withNamespace { try TCPConnections.remoteUser(of: flow) }
        }
        func flows() throws -> [Flow] {
          try server.withNamespace { try TCPConnections.flows(to: address, port: 7000) }
        }
        func mapped(_ plain: IPAddress) -> IPAddress {
          IPAddress(plain.family == .v4 ? "::ffff:\(plain)" : "\(plain)") ?? plain
        }
        var local = try server.connect(to: address, port: 7000, within: 1000)
        let flow = try NamespaceLab.require(try flows().first)
        let asAccepted = Flow(
          local: mapped(flow.local), localPort: 7000, remote: mapped(flow.remote),
          remotePort: flow.remotePort)
        var users = [try user(flow), try user(asAccepted)]
        withExtendedLifetime(local) {}
        local = nil
        users.append(try user(flow))
        let remote = try lab.hosts[1].connect(to: address, port: 7000, within: 1000)
        users.append(try user(NamespaceLab.require(try flows().first { $0.remote != address })))
        // No such connection exists, but a socket listens on its remote port.
        users.append(
          try user(Flow(local: address, localPort: 1, remote: address, remotePort: 7000)))
        withExtendedLifetime((listener, remote)) {}
        return users
      }
      #expect(users == [geteuid(), geteuid(), nil, nil, nil])
    }

    @Test("an IPv4 client of a socket that serves both families is found and reset")
    func dualStack() async throws {
      let vip = try #require(IPAddress("10.77.0.100"))
      let observed = try await NamespaceLab.run(hosts: 2) { lab in
        let holder = try VIPHolder(vip, on: lab.hosts[0])
        try holder.open()
        let listener = try lab.hosts[0].listen(on: .unspecified(.v6), port: 7000)
        let client = try NamespaceLab.require(
          try lab.hosts[1].connect(to: vip, port: 7000, within: 1000))
        let flows = try lab.hosts[0].withNamespace { try TCPConnections.flows(to: vip) }
        let count = try lab.hosts[0].withNamespace { try TCPConnections.reset(to: [vip]) }
        withExtendedLifetime(listener) {}
        return (flows.map(\.local), count, client.isReset(within: 500))
      }
      #expect(observed == ([vip], 1, true))
    }

    @Test("a tickle ACK from the new holder resets an idle client", arguments: addresses)
    func tickle(text: String) async throws {
      let vip = try #require(IPAddress(text))
      let observed = try await NamespaceLab.run(hosts: 3) { lab in
        let (old, new, client) = (lab.hosts[0], lab.hosts[1], lab.hosts[2])
        let holder = try VIPHolder(vip, on: old)
        try holder.open()
        let listener = try old.listen(on: vip, port: 7000)
        let connection = try NamespaceLab.require(
          try client.connect(to: vip, port: 7000, within: 1000))
        let accepted = listener.accept(within: 1000)
        let flows = try old.withNamespace { try TCPConnections.flows(to: vip) }
        // The old holder is disconnected, so it cannot reset its clients.
        try lab.unplug(old)
        let successor = try VIPHolder(vip, on: new)
        try successor.open()
        try new.withNamespace {
          try NeighborDiscoverySocket(for: vip, on: .named("eth0")).announce()
        }
        let before = connection.isReset(within: 200)
        try new.withNamespace { try TCPConnections.tickle(flows) }
        withExtendedLifetime(accepted) {}
        return [before, connection.isReset(within: 100)]
      }
      #expect(observed == [false, true])
    }

    @Test("hundreds of connections are listed and reset")
    func many() async throws {
      let vip = try #require(IPAddress("10.77.0.100"))
      let counts = try await NamespaceLab.run(hosts: 2) { lab in
        let holder = try VIPHolder(vip, on: lab.hosts[0])
        try holder.open()
        let listener = try lab.hosts[0].listen(on: vip, port: 7000)
        var ends: [TCPSocket?] = []
        for _ in 0..<450 {
          ends.append(try lab.hosts[1].connect(to: vip, port: 7000, within: 1000))
          ends.append(listener.accept(within: 1000))
        }
        let listed = try lab.hosts[0].withNamespace { try TCPConnections.flows(to: vip).count }
        return [listed, try lab.hosts[0].withNamespace { try TCPConnections.reset(to: [vip]) }]
      }
      #expect(counts == [450, 450])
    }
  }
}
