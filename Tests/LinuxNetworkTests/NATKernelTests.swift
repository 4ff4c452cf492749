import Determinism
import Glibc
import NetworkTypes
import Testing

@testable import LinuxNetwork

extension KernelTests {
  @Suite("NAT mode")
  struct NATKernelTests {
    static let families = IPAddress.Family.both

    /// The number of bytes that arrive: zero at the end of the stream, nil on a timeout.
    private static func read(_ socket: TCPSocket, within milliseconds: Int32 = 1000) -> Int? {
      var bytes = [UInt8](repeating: 0, count: 2000)
      guard socket.isReady(for: POLLIN, within: milliseconds) else { return nil }
      return recv(socket.descriptor, &bytes, 2000, 0)
    }

    private static func counts(_ scan: FlowScan) -> [UInt64] {
      scan.backends.compactMap(\.traffic?.connections)
    }

    @Test("the hash equals the kernel's", arguments: families, [false, true])
    func hash(family: IPAddress.Family, hasAffinity: Bool) async throws {
      try await NATLab.run(family) { lab in
        var rule = lab.rule(active: [0, 1, 2])
        rule.hasClientAffinity = hasAffinity
        try lab.install([rule])
        var connections = try (0..<30).map { try lab.connect($0 * 10) }
        try lab.check(Self.counts(lab.scan()).contains(30) == hasAffinity, "affinity decides")
        connections += try (30..<60).map { try lab.connect($0 * 11) }
        let scan = try lab.scan()
        try lab.check(Self.counts(scan).reduce(0, +) == connections.count, "all are counted")
        try lab.check(scan.overrides.isEmpty, "all are as computed")
      }
    }

    @Test("connections that share ports survive a change and a failover", arguments: families)
    func failover(family: IPAddress.Family) async throws {
      try await NATLab.run(family) { lab in
        try lab.install([lab.rule(), lab.rule(port: 443)])
        let connections = try (0..<200).map { try lab.connect($0 / 2, port: [80, 443][$0 % 2]) }
        try lab.install([lab.rule(active: [0, 1, 2]), lab.rule(port: 443, active: [0, 2])])
        let copy = try lab.scan().overrides
        try lab.check(copy.count < connections.count, "some are left to the hash")
        try lab.failOver(restoring: copy + copy.prefix(1))
        try lab.check(
          connections.reversed().allSatisfy { $0.deliveries() == [true, true] }, "all survive")
        try lab.check(Set(lab.scan().overrides) == Set(copy), "the new holder has the same copy")
        lab.scanner.overrideLimit = 7
        let cut = try lab.scan()
        try lab.check(cut.overrides.count == 7 && cut.omitted == copy.count - 7, "it is bounded")
      }
    }

    @Test("a removed backend may send first, and keeps its port", arguments: families)
    func restored(family: IPAddress.Family) async throws {
      try await NATLab.run(family) { lab in
        try lab.install([lab.rule(active: [0])])
        let connections = try [lab.connect(0), lab.connect(1)]
        var other = VIPHolder.forwarding(to: lab.backend, ports: [8081])
        other.source = lab.source
        try lab.install([other])
        try lab.failOver(restoring: lab.scan().overrides.filter { $0.sourcePort == 40_000 })
        try lab.check(connections[0].server.send("x"), "the backend sends")
        try lab.check(Self.read(connections[0].client) == 1, "the client receives")
        try lab.install([lab.rule(active: [0])])
        _ = connections[1].client.send("x")
        try lab.check(
          Self.read(connections[1].client, within: 100) == nil, "no other port is tried")
        try lab.check(connections[0].deliveries() == [true, true], "the port's owner is unharmed")
      }
    }

    @Test("a FIN or RST as the first packet after a failover arrives", arguments: families)
    func closing(family: IPAddress.Family) async throws {
      try await NATLab.run(family) { lab in
        let (closed, reset) = try (lab.connect(0), lab.connect(10))
        try lab.failOver(restoring: [])
        shutdown(closed.client.descriptor, Int32(SHUT_WR))
        var unspecified = sockaddr()  // Connecting to AF_UNSPEC aborts the connection.
        _ = connect(reset.client.descriptor, &unspecified, socklen_t(MemoryLayout<sockaddr>.size))
        try lab.check(Self.read(closed.server, within: 50) == nil, "the kernel does not pick it up")
        try lab.scan()
        try lab.check(reset.server.isReset(within: 3000), "the RST arrives")
        try lab.check(Self.read(closed.server, within: 5000) == 0, "the FIN arrives")
        try lab.check(closed.server.send("bye") && Self.read(closed.client) == 3, "it is answered")
        shutdown(closed.server.descriptor, Int32(SHUT_WR))
        try lab.check(Self.read(closed.client) == 0, "the backend closes")
        try lab.install([lab.rule(active: [2])])
        let scan = try lab.scan()
        try lab.check(Self.counts(scan) == [0, 0, 0] && scan.overrides.isEmpty, "none is open")
      }
    }

    @Test("without a backend, only new connections are rejected", arguments: families)
    func rejection(family: IPAddress.Family) async throws {
      try await NATLab.run(family) { lab in
        let own = try [
          lab.host.listen(on: lab.vip, port: 80), lab.bind(on: lab.host, lab.vip, 80, isUDP: true),
        ]
        let old = try lab.connect(0)
        try lab.install([lab.rule(active: []), lab.rule(isUDP: true, active: [])])
        let (tcp, udp) = try (lab.client(1), lab.client(1, isUDP: true))
        try lab.check(!tcp.connect(to: lab.vip, port: 80, within: 2000) && tcp.wasRefused, "a RST")
        _ = udp.connect(to: lab.vip, port: 80, within: 0) && udp.send("x")
        try lab.check(udp.isReady(for: POLLIN, within: 1000) && udp.error == ECONNREFUSED, "ICMP")
        try lab.check(!own.contains { $0.isReady(for: POLLIN, within: 0) }, "none falls through")
        try lab.check(old.deliveries() == [true, true], "the old connection continues")
        let probe = try lab.bind(on: lab.host, lab.source, 24_576, isUDP: false)
        try lab.check(probe.connect(to: lab.backend, port: 8080, within: 2000), "a check passes")
      }
    }

    @Test("UDP flows leave the holder and evicted or removed backends", arguments: families)
    func eviction(family: IPAddress.Family) async throws {
      try await NATLab.run(family) { lab in
        let servers = try (8080...8082).map {
          try lab.bind(on: lab.lab.hosts[3], lab.backend, $0, isUDP: true)
        }
        let own = try lab.bind(on: lab.host, lab.vip, 80, isUDP: true)
        let client = try lab.client(0, isUDP: true)
        _ = client.connect(to: lab.vip, port: 80, within: 0)
        func reaches(_ server: TCPSocket, with rule: PortForwardingRule) throws -> Bool {
          try lab.install([lab.rule(), rule])
          try lab.scan()
          return client.send("x") && Self.read(server) == 1
        }
        try lab.check(reaches(own, with: lab.rule(port: 443)), "the port is not balanced yet")
        try lab.check(reaches(servers[0], with: lab.rule(isUDP: true, active: [0])), "it is now")
        var rule = lab.rule(isUDP: true, active: [1])
        try lab.check(reaches(servers[0], with: rule), "a drained backend keeps the flow")
        try lab.failOver(restoring: lab.scan().overrides)
        try lab.check(reaches(servers[0], with: rule), "also after a failover")
        rule.evicted = [rule.targets[0]]
        try lab.check(reaches(servers[1], with: rule), "it leaves an evicted backend")
        rule = VIPHolder.forwarding(to: lab.backend, ports: [8082], isUDP: true)
        rule.source = lab.source
        try lab.check(reaches(servers[2], with: rule), "it leaves a removed backend")
      }
    }

    @Test("balancers are counted, updated and removed separately", arguments: families)
    func separation(family: IPAddress.Family) async throws {
      try await NATLab.run(family) { lab in
        try lab.install([lab.rule(active: [0]), lab.rule(port: 443, active: [0])])
        let (kept, removed) = try (lab.connect(0), lab.connect(10, port: 443))
        _ = kept.server.send(String(repeating: "x", count: 1000))
        try lab.check(Self.read(kept.client) == 1000, "the data arrives")
        try lab.install([lab.rule(active: [1]), lab.rule(port: 443)])
        let traffic = try lab.scan().backends.compactMap(\.traffic)
        try lab.check(traffic.map { $0.bytesFromBackend / 1000 } == [1, 0, 0, 0, 0, 0], "replies")
        try lab.check((100..<500).contains(traffic[0].bytesToBackend), "requests are counted")
        try lab.install([lab.rule()])
        try lab.scan()
        try lab.check(removed.client.send("x") && removed.client.isReset(within: 1000), "it ends")
        try lab.check(kept.deliveries() == [true, true], "the other continues")
        let remover = TrackedFlowRemover(lab.holder.socket)
        try lab.check(lab.host.withNamespace { try remover.deleteFlows(of: [lab.source]) }, "done")
        try lab.check(Self.counts(lab.scan()) == [0, 0, 0], "the source identifies the flows")
        try lab.install([])
        try lab.check(lab.scan().backends.isEmpty, "nothing is left")
      }
    }

    @Test("the replies of a backend on the holder are counted once", arguments: families)
    func localBackend(family: IPAddress.Family) async throws {
      try await NATLab.run(family) { lab in
        let own = try NATLab.address(78, lab.host.number, family)
        let listener = try lab.host.listen(on: own, port: 8080)
        var rule = VIPHolder.forwarding(to: own, ports: [8080])
        rule.source = lab.source
        try lab.install([rule])
        let client = try lab.client(0)
        try lab.check(client.connect(to: lab.vip, port: 80, within: 3000), "the client connects")
        let connection = try LabConnection(client, [listener])
        _ = connection.server.send(String(repeating: "x", count: 1000))
        try lab.check(Self.read(client) == 1000, "the data arrives")
        let traffic = try lab.scan().backends.compactMap(\.traffic)
        try lab.check(traffic.map { $0.bytesFromBackend / 1000 } == [1], "replies are counted")
      }
    }

    @Test("flows outlast a repair, and stop with the source's fence", arguments: families)
    func repair(family: IPAddress.Family) async throws {
      try await NATLab.run(family) { lab in
        let connection = try lab.connect(0)
        try lab.scan()
        try lab.holder.ruleset.install(
          [lab.vip, lab.source].map { .init($0, isFullFence: true) }, replacing: true)
        try lab.scan()
        try lab.install([lab.rule(active: [2])])
        try lab.open()
        try lab.check(connection.deliveries() == [true, true], "it keeps its backend")
        try lab.holder.ruleset.close([lab.source])
        try lab.check(connection.deliveries() == [false, false], "nothing passes")
        try lab.holder.install(forwarding: VIPHolder.forwarding(to: lab.backend))
        let listed = try lab.host.sh("nft list ruleset | grep -c \(lab.source) || true")
        try lab.check(listed == "0\n", "the source can be removed")
      }
    }

    @Test("the most rules install, and their saved copy forwards nothing", arguments: families)
    func saved(family: IPAddress.Family) async throws {
      try await NATLab.run(family) { lab in
        let closed = try lab.connect(0)
        try lab.failOver(restoring: [])
        shutdown(closed.client.descriptor, Int32(SHUT_WR))
        var large = VIPHolder.forwarding(to: lab.backend, ports: Array(1...65), isUDP: true)
        large.hasClientAffinity = true
        let rejecting = (1...14).map { lab.rule(port: $0, isUDP: $0 > 7, active: []) }
        try lab.install([lab.rule(), large] + rejecting)
        try lab.host.sh(
          """
          saved=$(nft list ruleset)
          echo "$saved" | nft -f -
          echo "flush ruleset; $saved" | nft -f -
          """)
        try lab.check(!lab.client(1).connect(to: lab.vip, port: 80, within: 100), "it is closed")
      }
    }

    @Test("corrupt entries are parsed or skipped", arguments: families)
    func fuzz(family: IPAddress.Family) async throws {
      try await NATLab.run(family) { lab in
        _ = try lab.connect(0)
        let entry = try NamespaceLab.require(
          lab.holder.socket.opened().dump(TrackedFlow.listRequest(), "list").first)
        var random = SeededRandom(seed: 1)
        let parsed = (0..<5000).filter { _ in
          let payload = FirewallParserFuzzTests.corrupt(entry.payload, &random)
          let reply = NetlinkReply(type: entry.type, flags: 0, sequence: 0, payload: payload)
          _ = TrackedFlow.isOpen(reply)
          return TrackedFlow(reply) != nil
        }
        try lab.check((1..<5000).contains(parsed.count), "both outcomes occur")
      }
    }
  }
}
