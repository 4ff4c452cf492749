import Glibc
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

    @Test("a dead guard's balancer creates no flows during its removal", arguments: addresses)
    func flowsDuringRemoval(text: String) async throws {
      try await NamespaceLab.run(hosts: 3, text) { lab, vip in
        let (host, client, backend) = (lab.hosts[0], lab.hosts[1], lab.hosts[2])
        try VIPHolder(balancing: vip, on: host, to: backend).install(
          forwarding: VIPHolder.forwarding(to: backend.address(like: vip), isUDP: true))
        try client.direct(vip, to: host)
        func send(flows: Int) throws {
          try client.withNamespace {
            let type = Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue)
            for _ in 0..<flows {
              let descriptor = socket(vip.family == .v4 ? AF_INET : AF_INET6, type, 0)
              let sender = TCPSocket(accepted: descriptor, vip.family)
              _ = sender.connect(to: vip, port: 80, within: 100) && sender.send("request")
            }
          }
        }
        // With this many flows the scan takes several calls, so clients can send between them.
        try send(flows: 400 * Limits.flowDatagramsPerCall)
        try host.withNamespace {
          let remover = try LeftoverRemover(
            sparing: InterfaceAddresses(owner: nil), NFTablesSocket())
          var pauses = 0
          while pauses < 100, (try? remover.remove(mayBlock: false)) == nil {
            pauses += 1
            try send(flows: 100)
          }
          try lab.check((1..<100).contains(pauses), "the scan pauses and then finishes")
          let flows = try NetlinkSocket(.netfilter).dump(TrackedFlow.listRequest(), "list flows")
          try lab.check(flows.allSatisfy { TrackedFlow($0) == nil }, "no flow outlives the tables")
        }
      }
    }
  }
}
