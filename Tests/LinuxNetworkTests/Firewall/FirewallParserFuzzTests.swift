import Determinism
import TestTraits
import Testing

@testable import LinuxNetwork

extension KernelTests {
  /// Corrupts what the kernel returns for random rulesets. Parsing and evaluating must not trap or
  /// loop, even with cycles of jumps.
  @Suite("Firewall parsers", .enabled(if: FirewallLab.has("nft"), "needs nft"))
  struct FirewallParserFuzzTests {
    static func corrupt(_ bytes: ArraySlice<UInt8>, _ random: inout SeededRandom) -> ArraySlice<
      UInt8
    > {
      var bytes = Array(bytes)
      for _ in 0..<random.below(UInt64(2 + bytes.count / 64)) {
        bytes[Int(random.below(UInt64(bytes.count)))] = UInt8(random.below(256) >> random.below(8))
      }
      return bytes.dropLast(random.chance(1, in: 10) ? Int(random.below(64)) : 0)
    }

    static func drops(_ ruleset: FirewallRuleset, _ lab: FirewallLab) throws -> Bool {
      let packet = try PacketPathResolver().firstPacket(of: lab.traffic(to: .host), to: nil)
      return FirewallEvaluator.drop(of: try NamespaceLab.require(packet), in: ruleset) != nil
    }

    @Test("corrupt nftables rules and sets")
    func nftables() async throws {
      let outcomes = try await FirewallLab.run { lab in
        var firewall = RandomFirewall(lab: lab, isExact: false, random: SeededRandom(seed: 1))
        let socket = try NetlinkSocket(.netfilter)
        var outcomes: Set<Bool> = []
        for _ in 0..<20 {
          try lab.reset(adding: firewall.nftables())
          let rules = try socket.dump(NFTablesReader.query(.rule, .dump), "list rules")
          let set = firewall.pick(try socket.dump(NFTablesReader.query(.set, .dump), "list sets"))
          let table = FirewallRuleset.Table(
            family: set.payload.first == 1 ? .inet : .ip, name: NFTablesAttributes(set).text(1),
            handle: 1)
          let query = NFTablesReader.query(
            .element, .dump, of: NFTablesAttributes(set).text(2), in: table)
          let elements = try socket.dump(query, "list elements")
          for reply in rules + [set] + elements {
            let message = NetlinkMessage(reply.type, [], header: Array(reply.payload))
            FuzzSeeds.record(message.encoded(1), for: "netlink")
          }
          func corrupt(_ reply: NetlinkReply) -> NFTablesAttributes {
            NFTablesAttributes(Self.corrupt(reply.payload.dropFirst(4), &firewall.random))
          }
          for _ in 0..<100 {
            var parser = NFTablesSetParser(corrupt(set), fieldLengths: [4, 2, 8, 16])
            for element in elements.flatMap({ corrupt($0).list(3) }) {
              parser?.add(element) { _ in 0 }
            }
            let rule = NFTablesRuleParser.parse(corrupt(firewall.pick(rules))) { _ in 0 }
            let base = FirewallRuleset.BaseChain(
              table: table, name: "input", key: 0, hook: .input, priority: 0, isNAT: false,
              dropsByDefault: true)
            var ruleset = FirewallRuleset(
              baseChains: [base], chains: [0: .init(name: "input", rules: [rule])])
            ruleset.sets[0] = parser?.elements
            outcomes.insert(try Self.drops(ruleset, lab))
          }
        }
        return outcomes
      }
      #expect(outcomes == [true, false])
    }

    @Test(
      "corrupt legacy tables", .enabled(if: FirewallLab.has("iptables-legacy"), "needs iptables"),
      arguments: [false, true])
    func legacy(isIPv6: Bool) async throws {
      let outcomes = try await FirewallLab.run(isIPv6: isIPv6) { lab in
        var firewall = RandomFirewall(lab: lab, isExact: true, random: SeededRandom(seed: 2))
        var outcomes: Set<Bool?> = []
        for _ in 0..<10 {
          try lab.shell("echo '\(firewall.iptables())' | \(lab.family)tables-legacy-restore")
          let original = try NamespaceLab.require(
            LegacyIPTable.read(.init(family: isIPv6 ? .ip6 : .ip, name: "filter", handle: nil)))
          for _ in 0..<100 {
            var table = original
            table.entries = Self.corrupt(table.entries, &firewall.random)
            table.info = Array(Self.corrupt(table.info[...], &firewall.random))
            outcomes.insert(try table.parse(key: \.hashValue).map { try Self.drops($0, lab) })
          }
        }
        return outcomes
      }
      #expect(outcomes == [true, false, nil])
    }
  }
}
