import NetworkTypes
import Testing

@testable import LinuxNetwork

extension KernelTests {
  @Suite("Ownership")
  struct OwnershipKernelTests {
    static let addresses = ["10.77.0.100", "fd77::100"]

    @Test("only dead guards' addresses and tables are removed", arguments: addresses)
    func severalGuards(text: String) async throws {
      try await NamespaceLab.run(hosts: 1, text) { lab, vip in
        let (host, others) = (lab.hosts[0], vip.series(2))
        let running = try VIPHolder(vip, on: host)
        defer { withExtendedLifetime(running) {} }
        for address in others { _ = try VIPHolder(address, on: host) }
        try host.sh("nft add table inet quoin_firewall")
        try lab.check(host.clean([vip]) == [], "a running guard is skipped")
        try lab.check(host.clean([others[0]]).count == 3 && host.has(others[1]), "one is selected")
        try lab.check(host.clean().count == 3 && !host.has(others[1]), "the other is removed")
        try lab.check(running.ruleset.isIntact(), "the running guard keeps its rules")
        try host.sh("nft list table inet quoin_firewall; nft flush ruleset")
        try lab.check(host.clean() == [] && host.has(vip), "it owns its address even without rules")
      }
    }

    @Test(
      "an earlier release's resources are removed only after its guard exits", arguments: addresses)
    func earlierRelease(text: String) async throws {
      try await NamespaceLab.run(hosts: 1, text) { lab, vip in
        let (host, interface) = (lab.hosts[0], try lab.hosts[0].interface())
        try host.sh("for f in netdev ip; do nft add table $f quoin_\(vip.hexadecimal); done")
        try host.withNamespace {
          try InterfaceAddresses(owner: nil).add(vip, to: (interface.index, "eth0"), seconds: 60)
          let socket = try PacketSocket(vip.family)
          try socket.listen(PacketFilter(for: vip, captureLength: 512), on: interface.index)
          try withExtendedLifetime(socket) { try lab.check(host.clean() == [], "it is skipped") }
        }
        try withExtendedLifetime(VIPProber(of: vip, on: host)) {
          try lab.check(host.clean().count == 3 && !host.has(vip), "an observer owns nothing")
        }
      }
    }
  }
}
