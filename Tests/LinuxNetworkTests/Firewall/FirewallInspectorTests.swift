import Determinism
import NetworkTypes
import TestTraits
import Testing

@testable import LinuxNetwork

extension KernelTests {
  @Suite("Firewall inspector", .enabled(if: FirewallLab.has("nft"), "needs nft"))
  struct FirewallInspectorTests {
    static func dropping(_ hook: String, _ rules: String = "") -> String {
      "chain \(hook) { type filter hook \(hook) priority 0; policy drop; \(rules) }\n"
    }

    static let permissive: [String] = [
      dropping("input", "ip saddr 10.77.0.1 accept;"),
      "flags dormant; " + dropping("input"),
      dropping("input", "ct state untracked accept;")
        + "chain early { type filter hook prerouting priority -300; notrack; }\n",
      "set seen { type inet_service; flags dynamic; }\n"
        + dropping("input", "add @seen { tcp dport }; tcp dport @seen accept;"),
      dropping("input", String(repeating: "udp dport 1 drop;", count: 1001) + "accept;"),
      dropping(
        "input", "tcp dport { \((6000..<8000).map(String.init).joined(separator: ",")) } accept;"),
    ]

    @Test("a firewall that lets some client through is not reported", arguments: permissive.indices)
    func noFalseAlarm(index: Int) async throws {
      let messages = try await FirewallLab.run { lab in
        try lab.reset(adding: "table ip other { \(Self.permissive[index]) }")
        return try lab.repair(lab.traffic(to: .host))
      }
      #expect(messages == [])
    }

    @Test("a port that another program redirects is not reported")
    func redirection() async throws {
      let results = try await FirewallLab.run { lab in
        let nat = "chain n { type nat hook prerouting priority 0; tcp dport 443 redirect to 7379; }"
        let filter = Self.dropping("input", "tcp dport 7379 accept;")
        try lab.reset(adding: "table ip other { \(nat)\n\(filter) }")
        return try [443, 444].map { try lab.problem(lab.traffic(port: $0, backends: [])) != nil }
      }
      #expect(results == [false, true])
    }

    @Test("replies that are dropped on their way to the source address are reported")
    func sourceAddress() async throws {
      let problems = try await FirewallLab.run { lab in
        let chain = "type filter hook prerouting priority -300; ip daddr != 10.77.0.100 drop;"
        try lab.reset(adding: "table ip other { chain raw { \(chain) }; }")
        let usual = try lab.traffic(to: .routedBackend)
        let inside = ServiceTraffic(
          to: usual.address, port: 80, isUDP: false, on: "eth0", backends: usual.backends,
          source: IPAddress("10.78.0.100"))
        return try [usual, inside].map(lab.problem)
      }
      #expect(problems.map { $0?.hasSuffix("ip daddr 10.78.0.100 accept") } == [nil, true])
    }

    @Test("dropped replies are reported for TCP only")
    func replies() async throws {
      let counts = try await FirewallLab.run { lab in
        try lab.reset(
          adding: "table inet other { \(Self.dropping("forward", "iif eth0 accept;")) }")
        return try [true, false].map {
          try lab.repair(lab.traffic(to: .routedBackend, isUDP: $0)).count
        }
      }
      #expect(counts == [0, 1])
    }

    @Test(
      "a chain that accepts only a few ports is reported, and the command repairs it",
      arguments: [
        ("forward", "tcp dport 8080 accept;", FirewallLab.Server.routedBackend),
        ("forward", "tcp dport 22 accept; tcp sport 22 accept;", .routedBackend),
        ("output", "tcp dport { 53, 443, 7379, 7380 } accept;", .host),
        ("output", "tcp dport 8080 accept;", .localBackend),
        ("input", "tcp sport { 53, 443 } accept;", .host),
      ])
    func fewPorts(hook: String, rules: String, server: FirewallLab.Server) async throws {
      let messages = try await FirewallLab.run { lab in
        try lab.reset(adding: "table inet other { \(Self.dropping(hook, rules)) }")
        return try lab.repair(lab.traffic(to: server))
      }
      #expect(messages.count == 1)
    }

    @Test("stateless rules that admit a usual range of client ports are not reported")
    func statelessRules() async throws {
      let ranges = ["1024-65535", "32768-60999", "49152-65535", "61000-65535", "665-1023"]
      let messages = try await FirewallLab.run { lab in
        try (["sport 8080"] + ranges.map { "dport \($0)" }).flatMap { replies in
          let rules = "tcp dport 8080 accept; tcp \(replies) accept; udp sport 123 accept;"
          try lab.reset(adding: "table inet other { \(Self.dropping("forward", rules)) }")
          return try [false, true].compactMap {
            try lab.problem(lab.traffic(to: .routedBackend, isUDP: $0))
          }
        }
      }
      #expect(messages == [])
    }

    @Test("a standby follows rules, sets and routes while Quoin's tables change")
    func changes() async throws {
      let results = try await FirewallLab.run { lab in
        let traffic = try lab.traffic(to: .routedBackend, isUDP: true)
        let chain = Self.dropping("forward", "oifname @open accept;")
        let steps = [
          "nft 'flush ruleset; table ip quoin_own { \(Self.dropping("forward")) }'",
          "nft 'table ip other { set open { type ifname; }\n\(chain) }'",
          "nft add element ip other open { eth1 }", "ip route add 10.78.0.3 dev eth0",
          "ip route replace blackhole 10.78.0.3",
          "ip route replace 10.78.0.3 dev eth0",
          "nft flush ruleset",
        ]
        return try steps.map { step in
          try lab.shell(step)
          for _ in 0..<(step.hasPrefix("nft") ? 7 : 15) {
            try lab.shell("nft 'add table ip quoin_busy; delete table ip quoin_busy'")
            _ = lab.poll(traffic, after: .milliseconds(250))
          }
          return try lab.poll(traffic, after: .milliseconds(250)).get() != nil
        }
      }
      #expect(results == [false, true, false, true, false, true, false])
    }

    @Test("a scan that overlaps a reload is not trusted")
    func reload() async throws {
      let messages = try await FirewallLab.run { lab in
        // Every version accepts the traffic, but the first chain of one and the last of another
        // would not. The chains between them make a scan last for several calls.
        let names = (0..<300).map { "c\($0)" }
        let chains = names.map { "chain \($0) { udp dport 1 drop; }\n" }.joined()
        let jumps = names.map { "jump \($0);" }.joined()
        try lab.reset(adding: "table ip other { \(chains) \(Self.dropping("input", jumps)) }")
        var random = SeededRandom(seed: 1)
        return try (1...TestLength.choose(30, long: 100)).compactMap { version in
          try lab.shell(
            "nft 'flush chain other c0; flush chain other c299; "
              + "add rule other c150 udp dport \(version) drop; "
              + "add rule other c\(299 * random.below(2)) accept'")
          return try? lab.poll(lab.traffic(to: .host)).get()
        }
      }
      #expect(messages == [])
    }

    @Test("256 balancers beside 50,000 rules all get a result, in short bursts")
    func scale() async throws {
      let (reported, longest) = try await FirewallLab.run { lab in
        try lab.shell(
          """
          { echo 'table ip other { \(Self.dropping("forward"))'
            seq 5000 | sed 's/.*/chain c& { \(String(repeating: "drop;", count: 5)) }/'
            echo 'chain input { type filter hook input priority 0;'
            seq 25000 | sed 's/.*/udp sport & drop/'; echo '}; }'; } | nft -f -
          """)
        let all = try (1...256).map { try lab.traffic(port: $0, backends: ["10.78.0.3"]) }
        var (reported, longest) = (0, TimeSpan.zero)
        for _ in 0..<100 where reported < all.count {
          let start = CPUBudget.threadTime
          _ = lab.poll(all[0])
          reported = all.count { (try? lab.poll($0, after: .zero).get()) != nil }
          longest = max(longest, CPUBudget.threadTime.since(start))
        }
        return (reported, longest)
      }
      #expect(reported == 256)
      Timing.expect(longest, below: .milliseconds(40))
    }

    @Test("a slow first scan is unknown for two seconds, and is still completed")
    func slowScan() async throws {
      let results = try await FirewallLab.run { lab in
        let chains = (0..<900).map { "chain c\($0) { udp dport 1 drop; }\n" }.joined()
        let jumps = (0..<900).map { "jump c\($0);" }.joined()
        try lab.reset(adding: "table ip other { \(chains) \(Self.dropping("input", jumps)) }")
        let traffic = try lab.traffic(to: .host)
        var results = [lab.poll(traffic), lab.poll(traffic, after: .seconds(2))]
        while results.last == .success(nil), results.count < 5000 {
          results.append(lab.poll(traffic))
        }
        return results
      }
      #expect(results.prefix(2) == [.failure(FirewallInspector.inProgress), .success(nil)])
      #expect(try results.last?.get() != nil)
    }

    @Test("long names do not truncate a command, and no legacy table is created")
    func longNames() async throws {
      let message = try await FirewallLab.run { lab in
        let name = String(repeating: "x", count: 200)
        try lab.reset(adding: "table ip \(name) { \(Self.dropping("input")) }")
        let message = try lab.problem(lab.traffic(to: .host))
        return LegacyIPTable.existing().isEmpty ? message : nil
      }
      #expect(try #require(message).utf8.count < 250)
      #expect(message?.hasSuffix("see FIREWALLS.md") == true)
    }
  }
}
