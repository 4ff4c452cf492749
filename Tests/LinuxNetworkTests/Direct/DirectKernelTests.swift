import ClusterHarness
import Determinism
import Glibc
import NetworkTypes
import ProcessSupport
import Testing

@testable import LinuxNetwork

extension KernelTests {
  @Suite("Direct mode")
  struct DirectKernelTests {
    static let addresses = ["10.77.0.100", "fd77::100"]

    private static func work(_ connections: [LabConnection]) -> Bool {
      connections.allSatisfy { $0.deliveries() == [true, true] }
    }

    private static func receives(_ count: Int, at socket: TCPSocket) -> Bool {
      var (buffer, total) = ([UInt8](repeating: 0, count: count), 0)
      for _ in 0..<10 where total < count && socket.isReady(for: POLLIN, within: 1000) {
        total += recv(socket.descriptor, &buffer, count, 0)
      }
      return total == count
    }

    @Test(
      "all connections survive a drain or removal, then a failover", arguments: addresses,
      [false, true])
    func failover(text: String, isRemoved: Bool) async throws {
      try await DirectLab.run(text) { lab in
        let connections = try lab.connect(60)
        let counts = try lab.counts()
        try lab.check(counts.reduce(0, +) == 60 && !counts.contains(0), "both count: \(counts)")
        try lab.check(lab.scan().overrides.isEmpty, "the kernel's hash is ours")
        let changed = lab.rule(targets: isRemoved ? [0] : [0, 1], active: [0])
        try lab.install(changed)
        let all = try connections + lab.connect(10)
        try lab.check(Self.work(all), "they survive the change")
        let overrides = try lab.scan().overrides
        try lab.check(overrides.count == counts[1], "only the second backend's are copied")
        try lab.failOver(to: changed, restoring: overrides)
        try lab.check(Self.work(all), "they survive the failover")
        try lab.check(Set(lab.scan().overrides) == Set(overrides), "they are copied again")
        try lab.install(lab.rule(active: [1]))
        try lab.check(Self.work(all), "they survive another change")
      }
    }

    @Test("a closed connection stops counting, and a half-closed one works", arguments: addresses)
    func counting(text: String) async throws {
      try await DirectLab.run(text) { lab in
        try lab.install(lab.rule(active: [1]))
        var connections = try lab.connect(5)
        try lab.install(lab.rule(active: [0]))
        try lab.check(lab.counts() == [0, 5], "they count")
        connections.removeLast(4)
        shutdown(connections[0].client.descriptor, Int32(SHUT_WR))
        try lab.check(
          NamespaceLab.wait(upTo: 3000) { try lab.counts() == [0, 0] } != nil, "they end")
        for _ in 0..<3 { try lab.check(connections[0].deliveries()[1], "the backend can send") }
        try lab.check(
          NamespaceLab.wait(upTo: 500) { try lab.counts() == [0, 1] } != nil, "it counts")
        let bytes = try lab.scan().backends.compactMap(\.traffic?.bytesToBackend)
        try lab.check(bytes[0] == 0 && (700..<5000).contains(bytes[1]), "bytes count: \(bytes)")
      }
    }

    @Test(
      "either clock, a closed fence and a foreign MAC stop forwarding", arguments: addresses,
      [false, true])
    func fence(text: String, isBridged: Bool) async throws {
      try await DirectLab.run(text) { lab in
        let mac = try lab.host.interface().hardwareAddress
        if isBridged {
          try ForwardingKernelTests.addBridge(to: lab.host)
          try lab.host.sh(
            "ip link set lan address \(mac); ip address add \(lab.vip) dev lan nodad 2>&1")
        }
        try lab.client.ip("neighbour replace \(lab.vip) dev eth0 lladdr 02:00:00:00:00:99")
        try lab.check(lab.isSilent(), "a flooded frame is ignored")
        try lab.client.direct(lab.vip, to: lab.host)
        let endings: [() throws -> Void] = [
          { try lab.holder.send(FenceDeadlines(timeout: 50_000, wallDeadline: 1)) },
          { try lab.holder.send(FenceDeadlines(timeout: 10, wallDeadline: .max)) },
          lab.holder.close,
        ]
        for end in endings {
          try lab.holder.open()
          let connection = try lab.connect()[0]
          try end()
          usleep(30_000)
          try lab.check(!connection.deliveries()[0] && lab.isSilent(), "nothing is forwarded")
        }
        try lab.check(!lab.client.isAnswered(about: lab.vip), "no backend claims the address")
      }
    }

    @Test("tampering forwards nothing, and is noticed and repaired", arguments: addresses)
    func tampering(text: String) async throws {
      try await DirectLab.run(text) { lab in
        let saved = String(try lab.host.sh("mktemp").dropLast())
        defer { unlink(saved) }
        let reload = "(echo flush ruleset; cat \(saved)) | nft -f -"
        var idle = lab.rule(active: [], isUDP: true)
        for script in ["nft flush ruleset inet", "nft flush ruleset \(lab.family)", reload] {
          try lab.install(lab.rule(), idle, replacing: true)
          try lab.holder.open()
          let connections = try lab.connect(4).dropLast()
          try lab.check(Self.work(Array(connections)) && lab.holder.ruleset.isIntact(), "it works")
          try lab.host.sh("nft list ruleset > \(saved); \(script)")
          try lab.check(!connections[0].deliveries()[0], "\(script) stops forwarding")
          try lab.check(!lab.holder.ruleset.isIntact(), "\(script) is noticed")
          try lab.spare.sh("test $(grep -cE 'eth0|device' \(saved)) = 0; \(reload)")
          idle = lab.rule(isUDP: true)
          idle.hasClientAffinity = true
        }
        try lab.check(lab.spare.clean().count == 3, "the copy is removed")
        try lab.install(lab.rule(), replacing: true)
        try lab.host.sh("nft list ruleset > \(saved)")
        try lab.install(lab.rule(targets: [1], active: [0]))
        try lab.host.sh("nft -f \(saved)")
        try lab.holder.ruleset.install([], replacing: false)
        try lab.check(lab.host.sh("nft list tables").isEmpty, "nothing remains")
      }
    }

    @Test(
      "the holder's own service is never reached, and NAT works alongside", arguments: addresses)
    func rejection(text: String) async throws {
      try await DirectLab.run(text) { lab in
        let own = try lab.host.listen(on: lab.vip, port: 80)
        let connections = try lab.connect(4)
        try lab.check(lab.isRefused(from: lab.host), "a local client is refused")
        let target = PortForwardingRule.Target(lab.spare.address(like: lab.vip), port: 8080)
        let listener = try lab.spare.listen(on: target.address, port: target.port)
        let nat = PortForwardingRule(
          port: 443, isUDP: false, seed: 1, targets: [target],
          buckets: lab.rule(active: [0]).buckets)
        try lab.host.sh(VIPHolder.enableForwarding)
        try lab.install(lab.rule(active: []), nat)
        try lab.check(
          lab.isRefused(from: lab.client) && Self.work(connections), "only new ones fail")
        _ = try lab.client.connect(to: lab.vip, port: 443, within: 3000)
        try lab.check(listener.accept(within: 1000) != nil, "NAT works")
        try lab.check(
          lab.scan().backends.map(\.listener.port) == [443, 80, 80], "one scan has both")
        try lab.check(own.accept(within: 0) == nil, "the holder got nothing")
        try lab.install(nat)
        _ = try LabConnection(from: lab.client, to: lab.vip, own)
      }
    }

    @Test(
      "UDP flows stay until they are evicted, fragmented or not", arguments: addresses, [10, 4000])
    func udp(text: String, size: Int) async throws {
      try await DirectLab.run(text) { lab in
        let servers = try lab.backends.map(lab.datagramSocket)
        let client = try lab.datagramSocket(on: lab.client)
        let (first, second) = (
          lab.rule(active: [0], isUDP: true), lab.rule(active: [1], isUDP: true)
        )
        var evicting = second
        evicting.evicted = [second.targets[0]]
        let removing = lab.rule(targets: [0], active: [0], isUDP: true)
        let steps = [(first, 0), (second, 0), (evicting, 1), (first, 1), (removing, 0)]
        for (step, (rule, backend)) in steps.enumerated() {
          try lab.install(rule)
          let isSent = client.send(String(repeating: "x", count: size))
          try lab.check(isSent && Self.receives(size, at: servers[backend]), "step \(step) arrives")
          try lab.check(lab.counts().reduce(0, +) == 1, "step \(step) has one flow")
        }
        try lab.install(lab.rule(targets: [], active: [], isUDP: true))
        _ = client.send("x") && client.isReady(for: POLLIN, within: 1000)
        try lab.check(client.error == ECONNREFUSED, "it is rejected")
      }
    }

    @Test("only a firewall's output chain blocks it, and the advice works", arguments: addresses)
    func firewall(text: String) async throws {
      try await DirectLab.run(text) { lab in
        var traffic = ServiceTraffic(to: lab.vip, port: 80, isUDP: false, on: "eth0", backends: [])
        traffic.isDirect = true
        func problem(after script: String) throws -> String? {
          try lab.host.sh(script)
          let inspector = FirewallInspector(lab.holder.socket)
          func result() throws -> [String?] {
            try lab.host.withNamespace { [try inspector.result(for: traffic, at: BootClock.now())] }
          }
          _ = NamespaceLab.wait(upTo: 5000) { (try? result()) != nil }
          return try result()[0]
        }
        func block(_ hook: String) -> String {
          """
          nft 'table inet other { chain \(hook) { type filter hook \(hook) priority 0; policy drop
            oif lo accept; meta l4proto icmpv6 accept; ct state established,new accept; }; }'
          """
        }
        for hook in ["input", "forward"] {
          try lab.check(problem(after: block(hook)) == nil && Self.work(lab.connect()), "it passes")
        }
        let advice = try NamespaceLab.require(problem(after: block("output")))
        try lab.check(lab.isSilent(), "it is blocked")
        let command = String(advice.drop { $0 != ":" }.dropFirst())
        try lab.check(problem(after: command) == nil && Self.work(lab.connect()), "it is repaired")
      }
    }

    @Test("affinity, and a client port that is used again", arguments: addresses)
    func affinity(text: String) async throws {
      try await DirectLab.run(text) { lab in
        var rule = lab.rule()
        rule.hasClientAffinity = true
        try lab.install(rule)
        let connections = try lab.connect(20)
        try lab.check(lab.counts().sorted() == [0, 20] && Self.work(connections), "one gets all")
        try lab.install(lab.rule(active: [0]))
        let stale = FlowOverride(
          rule.listener, client: lab.client.address(like: lab.vip), clientPort: 20_000,
          backend: rule.targets[1], sourcePort: 20_000)
        try lab.holder.ruleset.restoreDirectFlows([stale], of: lab.vip)
        try lab.check(lab.scan().overrides.contains(stale), "the port is remembered")
        try lab.client.sh("echo 20000 20000 > /proc/sys/net/ipv4/ip_local_port_range")
        try lab.check(
          Self.work(lab.connect()) && !lab.scan().overrides.contains(stale), "a SYN resets it")
      }
    }

    @Test("the most backends install, and a full set forwards by hash", arguments: addresses)
    func limits(text: String) async throws {
      try await DirectLab.run(text) { lab in
        for round: UInt8 in 1...3 {
          let targets = (1...65).compactMap {
            IPAddress(bytes: lab.vip.bytes.dropLast(2) + [round, $0])
          }
          var rule = PortForwardingRule(
            port: 80, isUDP: false, seed: 1, targets: targets.map { .init($0, port: 80) },
            buckets: lab.rule(active: Array(0..<65)).buckets)
          rule.isDirect = true
          try lab.install(rule)
        }
        let rule = lab.rule()
        try lab.install(rule)
        let other = lab.spare.address(like: lab.vip)
        let flows = (0...UInt16.max).map {
          FlowOverride(
            rule.listener, client: other, clientPort: $0, backend: rule.targets[0], sourcePort: $0)
        }
        try lab.holder.ruleset.restoreDirectFlows(flows, of: lab.vip)
        try lab.holder.renew(seconds: 60)
        try lab.holder.open()
        let connections = try lab.connect(20)
        try lab.check(Self.work(connections), "they are forwarded")
        try lab.check(lab.counts() == [65_536, 0] && connections.count == 20, "the set is bounded")
      }
    }

    @Test("a backend learns of a smaller MTU on the way to a routed client", arguments: addresses)
    func pathMTU(text: String) async throws {
      try await DirectLab.run(text) { lab in
        let (near, far, network) =
          lab.vip.family == .v4
          ? ("10.78.0.1", "10.78.0.2", "10.78.0.0/24") : ("fd78::1", "fd78::2", "fd78::/64")
        let namespace = lab.client.namespace.path
        try lab.client.ip("link delete eth0")
        try lab.spare.sh(
          """
          \(VIPHolder.enableForwarding); echo 0 > ipv6/conf/default/accept_dad
          ip link add wan up type veth peer name eth0 netns \(namespace)
          ip address add \(near) dev wan nodad 2>&1; ip route add \(network) dev wan mtu lock 1280
          """)
        try lab.client.sh(
          """
          ip link set eth0 up; ip address add \(far) dev eth0 nodad 2>&1
          ip route add \(network) dev eth0; ip route add default via \(near)
          """)
        for host in lab.backends + [lab.host] {
          try host.ip("route add \(network) via \(lab.spare.address(like: lab.vip))")
        }
        let connection = try lab.connect()[0]
        let isSent = connection.server.send(String(repeating: "x", count: 4000))
        try lab.check(isSent && Self.receives(4000, at: connection.client), "a large reply arrives")
      }
    }

    @Test("the rules outlast a new interface and new MAC addresses", arguments: addresses)
    func interfaces(text: String) async throws {
      try await DirectLab.run(text) { lab in
        let connections = try lab.connect(10)
        try lab.host.ip("link delete eth0")
        try lab.lab.addInterface("lan7", to: lab.host)
        try lab.host.sh(
          "for a in 10.77.0.1/24 fd77::1/64 \(lab.vip); do ip a add $a dev lan7 nodad 2>&1; done"
        )
        try lab.client.ip("neighbour flush all")
        try lab.check(Self.work(lab.connect(20) + connections), "the new interface forwards")
        try lab.backends[0].sh(
          """
          cd /proc/sys/net; echo 1 | tee ipv4/conf/eth0/arp_notify ipv6/conf/eth0/ndisc_notify
          sleep 2; ip link set eth0 address 02:00:00:00:00:33
          """)
        try lab.check(Self.work(lab.connect(20) + connections), "the new MAC address is used")
      }
    }

    @Test("unusable backends are reported, and resolved one at a time", arguments: addresses)
    func problems(text: String) async throws {
      try await NamespaceLab.run(hosts: 2, text) { lab, vip in
        let (host, backend) = (lab.hosts[0], lab.hosts[1].address(like: vip))
        let resolver = try host.withNamespace {
          DirectBackendResolver(try InterfaceAddresses(owner: nil))
        }
        let index = try host.interface().index
        func problem(_ address: IPAddress) throws -> String {
          try resolver.problem(of: address, on: (index, "eth0")) ?? ""
        }
        let remote = try NamespaceLab.require(
          IPAddress(vip.family == .v4 ? "10.78.0.2" : "fd78::2"))
        try lab.check(problem(remote).contains("not on the segment"), "there is no route")
        try host.ip("route add \(remote) via \(backend)")
        try lab.check(problem(remote).contains("not on the segment"), "there is a router")
        try lab.check(problem(host.address(like: vip)).contains("own address"), "it is local")
        try lab.check(problem(backend).isEmpty, "a neighbor is usable")
        try lab.check(
          NamespaceLab.wait(upTo: 8000) { try problem(vip).contains("not answer") } != nil,
          "it is absent")
        try lab.hosts[1].sh("ip address add \(vip) dev eth0 nodad 2>&1")
        try lab.check(
          NamespaceLab.wait(upTo: 8000) { try problem(vip).isEmpty } != nil, "it appears")
        for last: UInt8 in 150..<214 {
          _ = try IPAddress(bytes: vip.bytes.dropLast() + [last]).map(problem)
        }
        try host.sh("test $(ip neighbour | grep -c INCOMPLETE) -le 2")
      }
    }
  }
}
