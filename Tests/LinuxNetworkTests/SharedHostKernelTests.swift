import Glibc
import NetworkTypes
import Testing

@testable import LinuxNetwork

extension KernelTests {
  @Suite("Load balancers beside other software")
  struct SharedHostKernelTests {
    @Test("another program's NAT rules come second", arguments: IPAddress.Family.both)
    func order(family: IPAddress.Family) async throws {
      try await NATLab.run(family) { nat in
        try nat.host.sh(
          """
          nft 'add table inet other
            add chain inet other in { type nat hook prerouting priority dstnat; }
            add chain inet other out { type nat hook postrouting priority srcnat; }
            add rule inet other in tcp dport 80 redirect to 9; add rule inet other out masquerade'
          """)
        let connection = try nat.connect(0)
        try nat.failOver(restoring: [])
        try nat.check(connection.deliveries() == [true, true], "it had the balancer's source")
      }
    }

    @Test("a flush resets no connection before the repair", arguments: IPAddress.Family.both)
    func flush(family: IPAddress.Family) async throws {
      try await NATLab.run(family) { nat in
        let connection = try nat.connect(0)
        try nat.host.sh("nft flush ruleset")
        try nat.check(connection.deliveries() == [false, false], "nothing is forwarded")
        for socket in [connection.client, connection.server] {
          try nat.check(socket.send("x"), "no end is reset")
        }
        try nat.holder.ruleset.install([], replacing: true)
        try nat.check(nat.host.sh("nft list ruleset").isEmpty, "the filter goes with the balancer")
      }
    }

    @Test("clients from one privileged port are all served", arguments: [false, true])
    func privilegedPorts(isUDP: Bool) async throws {
      try await NATLab.run(.v4) { nat in
        try nat.install([nat.rule(isUDP: isUDP, active: [0])])
        try nat.lab.hosts[2].ip("route add local 10.5.0.0/16 dev lo")
        try nat.host.ip("route add 10.5.0.0/16 via 10.77.0.10")
        // The kernel has 424 ports for these, and fewer once it has to search for them.
        let clients = try (0..<500).map { index in
          let address = try NamespaceLab.require(
            IPAddress("10.5.\(index / 250).\(index % 250 + 1)"))
          let socket = try nat.bind(on: nat.lab.hosts[2], address, 700, isUDP: isUDP)
          _ = socket.connect(to: nat.vip, port: 80, within: 0)
          if isUDP { _ = socket.send("x") }
          return socket
        }
        func count(_ pattern: String) throws -> Int {
          try nat.host.sh("grep -cE '\(pattern)' /proc/net/nf_conntrack || true").split(
            separator: "\n"
          )
          .first.flatMap { Int($0) } ?? 0
        }
        try nat.check(
          NamespaceLab.wait(upTo: 5000) { try count("sport=700 dport=80") == 500 } != nil,
          "all pass")
        try nat.check(
          isUDP || count("sport=8080 dport=[0-9]{3} ") > 300, "TCP keeps low ports first")
        withExtendedLifetime(clients) {}
      }
    }

    @Test(
      "a client that retries from its port leaves a dead backend", arguments: IPAddress.Family.both)
    func retry(family: IPAddress.Family) async throws {
      try await NATLab.run(family) { nat in
        try nat.install([nat.rule(active: [0])])
        let established = try nat.connect(10)
        try nat.lab.hosts[3].sh(
          "nft 'add table inet t; add chain inet t c { type filter hook input priority 0; }; "
            + "add rule inet t c tcp dport 8080 tcp flags syn drop'")
        try nat.check(!nat.client(0).connect(to: nat.vip, port: 80, within: 100), "it is dead")
        var rule = nat.rule(active: [1])
        rule.evicted = [rule.targets[0]]
        try nat.install([rule])
        try nat.check(!nat.client(0).connect(to: nat.vip, port: 80, within: 100), "it is stuck")
        try nat.scan()
        _ = try nat.connect(0)
        try nat.check(established.deliveries() == [true, true], "established connections stay")

        rule.resetsConnections = true
        try nat.install([rule])
        try nat.scan()
        try nat.check(
          established.client.isReady(for: POLLIN, within: 1000) && !established.client.send("x"),
          "the option resets them")
      }
    }

    @Test("a former holder forgets other programs' translations of the address")
    func foreignFlows() async throws {
      try await NamespaceLab.run(hosts: 2, "10.77.0.100") { lab, vip in
        let host = lab.hosts[0]
        let holder = try VIPHolder(vip, on: host)
        try holder.open()
        try host.sh(
          "nft 'add table ip t; add chain ip t c { type nat hook prerouting priority dstnat; }; "
            + "add rule ip t c tcp dport 80 dnat to 10.77.0.1:81'")
        let connection = try LabConnection(
          from: lab.hosts[1], to: vip, host.listen(on: host.address(like: vip), port: 81))
        for held in [[], [vip]] as [Set<IPAddress>] {
          try host.withNamespace {
            let remover = TrackedFlowRemover(holder.socket)
            while try !remover.deleteFlows(of: [vip], held: held) {}
          }
          let isTracked = try host.sh("cat /proc/net/nf_conntrack").contains("dport=80")
          try lab.check(isTracked == held.isEmpty, "only a holder's entries go")
        }
        withExtendedLifetime(connection) {}
      }
    }

    @Test("a router's announcement has the Router flag")
    func routerFlag() throws {
      let hardware = try #require(HardwareAddress(bytes: [2, 0, 0, 0, 0, 1]))
      var frame = NDPFrame.announcement(of: try #require(IPAddress("fe80::1")), at: hardware)
      #expect(frame.bytes[58] == 0x20)
      frame.isRouter = true
      #expect(frame.bytes[58] == 0xa0 && NDPFrame(frame.bytes) != nil)
    }
  }
}
