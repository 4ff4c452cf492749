import NetworkTypes
import Testing

@testable import LinuxNetwork

extension KernelTests {
  @Suite("Pinned addresses")
  struct PinKernelTests {
    static let addresses = ["10.77.0.100", "fd77::100"]

    /// Pins the address, and holds `leased` beside it. The guard dies with the returned object.
    private static func pin(
      _ address: IPAddress, on host: LabHost, _ rules: [PortForwardingRule],
      leased: [IPAddress] = []
    ) throws -> (GuardRuleset, InterfaceAddresses) {
      let interface = (try host.interface().index, "eth0")
      return try host.withNamespace {
        let ruleset = try GuardRuleset(NFTablesSocket())
        let addresses = try InterfaceAddresses(owner: ruleset.id)
        var entry = GuardRuleset.Entry(address, isFullFence: true, forwarding: rules)
        entry.isPinned = true
        let others = leased.map { GuardRuleset.Entry($0, isFullFence: true, forwarding: rules) }
        try ruleset.install([entry] + others, replacing: true)
        try ruleset.blockSYNs(to: leased)
        try addresses.add(address, to: interface, seconds: nil)
        for other in leased { try addresses.add(other, to: interface, seconds: 60) }
        return (ruleset, addresses)
      }
    }

    @Test("only the pin's load balancer outlives its guard", arguments: addresses)
    func succession(text: String) async throws {
      try await NamespaceLab.run(hosts: 3, text) { lab, vip in
        let (host, backend, client) = (lab.hosts[0], lab.hosts[1], lab.hosts[2])
        let other = try NamespaceLab.require(IPAddress(String(text.dropLast()) + "1"))
        try host.sh(VIPHolder.enableForwarding)
        let listener = try backend.listen(on: backend.address(like: vip), port: 8080)
        let rules = [VIPHolder.forwarding(to: backend.address(like: vip), ports: [8080])]
        _ = try Self.pin(vip, on: host, rules, leased: [other])
        let connection = try LabConnection(from: client, to: vip, listener)
        try lab.check(host.clean().contains("removed the stale address \(other)"), "the lease ends")
        try lab.check(host.clean().isEmpty, "nothing more is removed")
        _ = try LabConnection(from: client, to: vip, listener)

        // Neither the dead guard's fence nor its load balancer may get in the next holder's way.
        try host.sh("ip address add \(other) dev eth0 nodad 2>&1")
        _ = try LabConnection(from: client, to: other, host.listen(on: other, port: 80))

        try withExtendedLifetime(Self.pin(vip, on: host, rules)) { successor in
          let removed = try host.withNamespace {
            try LeftoverRemover(sparing: successor.1, NFTablesSocket()).remove(mayBlock: true)
          }
          try lab.check(removed.count == 1, "the adopted table is removed")
        }
        try lab.check(connection.deliveries() == [true, true], "the connection survives")
        _ = try host.withNamespace {
          try LeftoverRemover(sparing: InterfaceAddresses(owner: nil), NFTablesSocket())
            .unpin { $0 == vip }
        }
        try lab.check(connection.deliveries() == [false, false], "its flows are deleted")
        try lab.check(host.sh("nft list tables").isEmpty && !client.canReach(vip), "all is gone")
      }
    }

    @Test("a saved ruleset neither carries a pin nor blocks it", arguments: addresses)
    func savedRuleset(text: String) async throws {
      try await NamespaceLab.run(hosts: 2, text) { lab, vip in
        let (host, client) = (lab.hosts[0], lab.hosts[1])
        let holder = try VIPHolder(vip, on: host)
        try holder.open()
        try holder.addresses.add(vip, to: holder.interface, seconds: nil)
        var entry = GuardRuleset.Entry(vip, isFullFence: true)
        entry.isPinned = true
        try holder.ruleset.install([entry], replacing: false)
        try lab.check(!host.sh("nft list ruleset").contains(text), "no rule names the address")
        try host.sh(#"saved=$(nft list ruleset); echo "flush ruleset; $saved" | nft -f -"#)
        try lab.check(client.isAnswered(about: vip) && client.canReach(vip), "it still serves")
      }
    }
  }
}
