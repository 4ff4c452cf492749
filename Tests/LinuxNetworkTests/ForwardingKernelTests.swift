import ClusterHarness
import Glibc
import NetworkTypes
import Testing

@testable import LinuxNetwork

extension KernelTests {
  @Suite("Forwarding")
  struct ForwardingKernelTests {
    static let addresses = ["10.77.0.100", "fd77::100"]
    /// Another program's NAT, which keeps the kernel translating tracked flows.
    private static let otherNAT = """
      nft 'table inet other { chain out { type nat hook postrouting priority 100
        ip saddr 172.17.0.0/24 masquerade; ip6 saddr fd17::/64 masquerade; }; }'
      """

    /// Connects the second host through the VIP to the third.
    private static func connect(_ count: Int, to vip: IPAddress, in lab: NamespaceLab) throws
      -> [LabConnection]
    {
      let backend = lab.hosts[2]
      let listeners = try [8080, 8081].map {
        try backend.listen(on: backend.address(like: vip), port: $0)
      }
      return try (0..<count).map { _ in
        try LabConnection(from: lab.hosts[1], to: vip, listeners[0], listeners[1])
      }
    }

    private static func flowCount(on host: LabHost) throws -> Int {
      try host.withNamespace {
        try NetlinkSocket(.netfilter).dump(
          NetlinkMessage(1 << 8 | 1, .dump, header: [0, 0, 0, 0]), "list"
        ).count
      }
    }

    /// Moves the host's `eth0` and addresses to the bridge `lan`. br_netfilter is on by default.
    static func addBridge(to host: LabHost) throws {
      try host.ip(
        "link add lan up type bridge mcast_snooping 0",
        "address flush dev eth0", "link set eth0 master lan",
        "address add \(host.addresses[0])/24 dev lan",
        "address add \(host.addresses[1])/64 dev lan nodad")
    }

    /// Replaces the guest's `eth0` by a link to a bridge of the host.
    private static func attach(
      _ guest: LabHost, to bridge: String, of host: LabHost, as networks: [String]
    ) throws {
      try guest.ip("link delete eth0")
      try host.namespace.connect(
        guest.namespace, port: "guest", bridge: bridge, addresses: networks)
    }

    @Test("connections survive a failover from rules with the released hash", arguments: addresses)
    func failover(text: String) async throws {
      try await NamespaceLab.run(hosts: 4, text) { lab, vip in
        let (ip, backend) = (vip.family == .v4 ? "ip" : "ip6", lab.hosts[2].address(like: vip))
        let buckets = (0..<1024).map { "\($0) : \(backend) . \(8080 + $0 % 2)" }.joined(
          separator: ",")
        try lab.hosts[3].sh(
          """
          \(VIPHolder.enableForwarding)
          nft 'table \(ip) old { chain a { type nat hook prerouting priority -100
            tcp dport 80 dnat \(ip) to jhash \(ip) saddr . tcp sport mod 1024 seed 29 \
              map { \(buckets) }; }
            chain b { type nat hook postrouting priority 100; ct status dnat snat to \(vip); }; }'
          """)
        for host in lab.hosts[1...2] { try host.direct(vip, to: lab.hosts[3]) }
        let connections = try Self.connect(20, to: vip, in: lab)
        _ = try VIPHolder(balancing: vip, on: lab.hosts[0], to: lab.hosts[2])
        for host in lab.hosts[1...2] { try host.direct(vip, to: lab.hosts[0]) }
        let early = connections[0].server
        try lab.check(early.send("x") && !early.isReset(within: 100), "a backend is not reset")
        try lab.check(
          connections.dropFirst().allSatisfy { $0.deliveries() == [true, true] }, "all survive")
      }
    }

    @Test("a closed full fence stops tracked flows", arguments: addresses, [false, true])
    func trackedFlows(text: String, isBridged: Bool) async throws {
      try await NamespaceLab.run(hosts: 3, text) { lab, vip in
        let host = lab.hosts[0]
        let holder = try VIPHolder(balancing: vip, on: host, to: lab.hosts[2])
        if isBridged {
          try Self.addBridge(to: host)
          try host.sh(
            "ip address add \(vip) dev lan nodad 2>&1")
          // br_netfilter would bridge the translated packets, but not back to their own port.
          try host.sh(
            "echo 0 | tee /proc/sys/net/bridge/bridge-nf-call-ip* 2>&1 || true"
          )
        }
        try host.sh(Self.otherNAT)
        let connections = try Self.connect(3, to: vip, in: lab)
        try holder.close()
        try lab.check(connections[0].deliveries() == [false, false], "nothing passes")
        try holder.install()
        try lab.check(connections[1].deliveries() == [false, false], "nor without the balancer")
        try holder.install(full: false)
        try lab.check(connections[2].deliveries() == [true, true], "the light fence is not enough")
      }
    }

    @Test("only the balancer's flows are deleted, a bounded number per call", arguments: addresses)
    func deletion(text: String) async throws {
      try await NamespaceLab.run(hosts: 3, text) { lab, vip in
        let (host, client, backend) = (lab.hosts[0], lab.hosts[1], lab.hosts[2])
        let holder = try VIPHolder(balancing: vip, on: host, to: backend)
        let (ip, own) = (vip.family == .v4 ? "ip" : "ip6", host.address(like: vip))
        try host.sh(
          """
          nft 'table \(ip) other { chain in { type nat hook prerouting priority 0
            tcp dport 81 dnat to \(own); }; }'
          """)
        let listener = try host.listen(on: own, port: 81)
        let others = try [vip, own].map { try client.connect(to: $0, port: 81, within: 3000) }
        defer { withExtendedLifetime((listener, others)) {} }
        try lab.check(Self.flowCount(on: host) == 2, "two other flows are tracked")
        try backend.sh(
          "nft 'table inet t { chain c { type filter hook input priority 0; policy drop; }; }'")
        try host.direct(backend.address(like: vip), to: backend)
        for _ in 0..<3000 { _ = try client.connect(to: vip, port: 80, within: 0) }
        try holder.close()
        try host.withNamespace {
          let remover = TrackedFlowRemover(holder.socket)
          try lab.check(!remover.deleteFlows(of: [own]), "one call does not finish")
          try lab.check(Self.flowCount(on: host) > 2000, "another address's flows stay")
          try lab.check(
            (0..<50).contains { _ in try remover.deleteFlows(of: [vip]) }, "it finishes")
        }
        try lab.check(Self.flowCount(on: host) == 2, "only the other flows are left")
      }
    }

    @Test("a dead guard's flows are removed with its tables", arguments: addresses)
    func deadGuard(text: String) async throws {
      try await NamespaceLab.run(hosts: 3, text) { lab, vip in
        _ = try VIPHolder(balancing: vip, on: lab.hosts[0], to: lab.hosts[2])
        let connections = try Self.connect(3, to: vip, in: lab)
        defer { withExtendedLifetime(connections) {} }
        try lab.check(Self.flowCount(on: lab.hosts[0]) == 3, "they are tracked")
        try lab.check(lab.hosts[0].clean().count == 3, "the address and two tables are removed")
        try lab.check(Self.flowCount(on: lab.hosts[0]) == 0, "no flow is left")
      }
    }

    @Test("connection tracking is off without a load balancer", arguments: addresses)
    func noTracking(text: String) async throws {
      try await NamespaceLab.run(hosts: 2, text) { lab, vip in
        try VIPHolder(balancing: vip, on: lab.hosts[0], to: lab.hosts[1]).install()
        _ = try LabConnection(from: lab.hosts[1], to: vip, lab.hosts[0].listen(on: vip, port: 80))
        try lab.check(Self.flowCount(on: lab.hosts[0]) == 0, "nothing is tracked")
      }
    }

    @Test(
      "only the full fence blocks a routed container, and neither blocks the host",
      arguments: addresses)
    func container(text: String) async throws {
      try await NamespaceLab.run(hosts: 3, text) { lab, vip in
        let (host, guest) = (lab.hosts[1], lab.hosts[2])
        try VIPHolder(vip, on: lab.hosts[0]).open()
        let standby = try VIPHolder(standbyFor: vip, on: host)
        try host.sh(VIPHolder.enableForwarding + "\n" + Self.otherNAT)
        try host.ip(
          "link add cni0 up type bridge", "address add 172.17.0.1/24 dev cni0",
          "address add fd17::1/64 dev cni0 nodad")
        try Self.attach(guest, to: "cni0", of: host, as: ["172.17.0.2/24", "fd17::2/64"])
        try guest.ip("route add default via 172.17.0.1", "route add ::/0 via fd17::1")
        try lab.check(NamespaceLab.wait(upTo: 8000) { try guest.canReach(vip) } != nil, "it passes")
        try lab.check(host.canReach(vip), "the host is a client")
        try standby.install(full: true)
        try lab.check(!guest.canReach(vip) && host.canReach(vip), "only the host is a client")
        // IPv6 sends no probe until the link-local address has passed duplicate address detection.
        let confirmed = try NamespaceLab.wait(upTo: 5000) {
          try host.direct(vip, to: lab.hosts[0])
          try host.ip("neighbour change \(vip) dev eth0 nud probe")
          return try host.sh("sleep 0.1; ip neighbour show \(vip)").contains("REACHABLE")
        }
        try lab.check(confirmed != nil, "the host's unicast neighbor probes pass")
      }
    }

    @Test("another program's DNAT does not serve an address behind the light fence")
    func foreignTranslation() async throws {
      try await NamespaceLab.run(hosts: 2, "10.77.0.100") { lab, vip in
        let (host, client) = (lab.hosts[0], lab.hosts[1])
        try host.sh(
          "nft 'table ip other { chain pre { type nat hook prerouting priority -100; "
            + "ip daddr \(vip) counter redirect; }; }'")
        try client.direct(vip, to: host)
        func translated() throws -> String {
          _ = try client.canReach(vip)
          return try host.sh("nft list table ip other")
        }
        let before = try translated()
        try lab.check(!before.contains("packets 0 "), "the rule applies without a fence")
        let standby = try VIPHolder(standbyFor: vip, on: host)
        try lab.check(translated() == before, "the fence comes first")
        withExtendedLifetime(standby) {}
      }
    }

    @Test(
      "bridged traffic to another holder passes a closed fence with a balancer",
      arguments: addresses)
    func bridged(text: String) async throws {
      try await NamespaceLab.run(hosts: 3, text) { lab, vip in
        let (host, guest) = (lab.hosts[1], lab.hosts[2])
        try VIPHolder(balancing: vip, on: host, to: guest).close()
        try VIPHolder(vip, on: lab.hosts[0]).open()
        try Self.addBridge(to: host)
        try Self.attach(guest, to: "lan", of: host, as: ["10.77.0.3/24", "fd77::3/64"])
        let connection = try LabConnection(
          from: guest, to: vip, lab.hosts[0].listen(on: vip, port: 80))
        try lab.check(connection.deliveries() == [true, true], "data passes")
      }
    }
  }
}
