import Determinism
import Glibc
import TestTraits
import Testing

extension KernelTests {
  /// QUOIN_FIREWALL_SEEDS sets the number of rulesets.
  @Suite("Random firewalls and real packets", .enabled(if: FirewallLab.has("nft"), "needs nft"))
  struct FirewallDifferentialTests {
    static let seeds =
      getenv("QUOIN_FIREWALL_SEEDS").flatMap { UInt64(String(cString: $0)) }
      ?? TestLength.choose(12, long: 30)

    @Test("nftables", arguments: [false, true])
    func nftables(isIPv6: Bool) async throws {
      try await compare(isIPv6: isIPv6) { "nft -f - <<'END'\n\($0.nftables())\nEND" }
    }

    @Test(
      "iptables", .enabled(if: FirewallLab.has("iptables-legacy"), "needs iptables"),
      arguments: ["nft", "legacy"], [false, true])
    func iptables(variant: String, isIPv6: Bool) async throws {
      try await compare(isIPv6: isIPv6) {
        "\($0.lab.family)tables-\(variant)-restore <<'END'\n\($0.iptables())\nEND"
      }
    }

    private func compare(
      isIPv6: Bool, _ generate: @escaping @Sendable (inout RandomFirewall) -> String
    ) async throws {
      let blocked = try await FirewallLab.run(isIPv6: isIPv6) { lab in
        try (0..<Self.seeds).count { seed in
          let random = SeededRandom(seed: 2 * seed + (isIPv6 ? 1 : 0))
          var firewall = RandomFirewall(lab: lab, isExact: seed % 2 == 0, random: random)
          let script = generate(&firewall)
          let traffic = try lab.traffic(
            to: firewall.pick(FirewallLab.Server.allCases), isUDP: seed % 3 == 0)
          try lab.reset()
          try lab.shell(script)
          do { return try !lab.repair(traffic, isExact: firewall.isExact).isEmpty } catch {
            throw NamespaceLab.SetupError(
              description: "seed \(seed), \(traffic): \(error)\n\(script)")
          }
        }
      }
      #expect((Self.seeds / 5...Self.seeds * 9 / 10).contains(UInt64(blocked)))
    }
  }
}
