import AddressGuard
import GuardCore
import LinuxNetwork
import NetworkTypes
import Testing

extension KernelTests {
  @Suite("Routes")
  struct RouteKernelTests {
    @Test(
      "a subnet that is routed only by source address is reachable",
      arguments: [("10.77.0.100", "10.77.0.0/24"), ("fd77::100", "fd77::/64")])
    func sourceRouting(text: String, subnet: String) async throws {
      try await NamespaceLab.run(hosts: 1, text) { lab, peer in
        let host = lab.hosts[0]
        try host.ip("route delete \(subnet) dev eth0", "route add \(subnet) dev eth0 table 7")
        try host.withNamespace {
          let network = try LinuxHostNetwork()
          _ = try network.observe()
          try lab.check(network.route(to: peer) == nil, "no rule selects the table yet")
          try host.sh("ip -\(peer.family == .v4 ? 4 : 6) rule add from \(subnet) table 7")
          try lab.check(network.route(to: peer) == host.interface().index, "the route is found")
        }
      }
    }
  }
}
