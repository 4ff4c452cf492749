import Determinism

/// Generates rulesets. An exact one uses only what the inspector knows, so it must miss nothing.
struct RandomFirewall {
  let lab: FirewallLab
  let isExact: Bool
  var random: SeededRandom

  mutating func pick<Item>(_ items: [Item]) -> Item {
    items[Int(random.below(UInt64(items.count)))]
  }

  /// Replaces each placeholder with a random value.
  private mutating func fill(_ template: String) -> String {
    let values = [
      "PORT": ["80", "81", "7379", "8080", "8080", "8081"], "L4": ["tcp", "udp"],
      "PORTS": ["1-80", "81-8079", "8080-8081", "7379-65535"], "IP": [lab.family],
      "SPAN": ["1:80", "81:8079", "8080:8081", "7379:65535"], "LINK": ["eth0", "eth1", "lo"],
      "HOST": [(77, 1), (77, 2), (77, 3), (78, 3), (77, 100)].map(lab.address),
      "NET": [77, 78].flatMap { network in
        (lab.isIPv6 ? [64, 125] : [24, 29]).map { "\(lab.address(network, 0))/\($0)" }
      },
      "NE": ["", "!="], "NOT": ["", "!"], "ORDER": ["<", "<=", ">", ">="],
    ]
    return template.split(separator: " ").map { pick(values[String($0)] ?? [String($0)]) }
      .joined(separator: " ")
  }

  private static let nftMatches = [
    "L4 dport NE PORT", "L4 dport NE PORTS", "th dport ORDER PORT", "L4 dport NE { 22, PORT }",
    "th dport { 0, PORTS }", "IP daddr NE HOST", "IP daddr NE NET", "IP daddr NE @networks",
    "IP daddr . th dport { HOST . PORT , HOST . 22 }", "IP daddr . th dport { NET . PORTS }",
    "iifname NE LINK", "oifname NE LINK", "iif NE LINK", "oif LINK", "iifname NE \"eth*\"",
    "iifname . oifname { LINK . LINK }", "oifname { docker0, LINK }", "meta l4proto NE L4",
    "ct state new", "ct state { invalid, related }", "ct status dnat", "ct direction NE reply",
    "ct original IP daddr NE HOST", "meta l4proto L4 ct original proto-dst PORT", "counter",
    "tcp flags & (syn|ack) == syn", "meta pkttype NE host",
    "meta protocol NE IP",
  ]
  private static let inexactNFTMatches = [
    "IP saddr NE HOST", "IP saddr NE @networks", "L4 sport NE PORTS", "limit rate 1000/second",
    "meta mark NE 0", "meta mark set 1", "ct state established", "ct status snat", "notrack",
    "ct state untracked", "meta length ORDER 64", "tcp flags ack", "tcp sport PORT tcp dport PORT",
  ]

  private mutating func nftRules(level: Int) -> String {
    let verdicts =
      ["accept", "drop", "return", "continue"]
      + (level..<3).flatMap { ["jump c\($0 + 1)", "goto c\($0 + 1)"] }
    return (0..<random.below(5)).map { _ in
      let match = pick(
        Self.nftMatches + (isExact ? ["fib daddr type NE local"] : Self.inexactNFTMatches))
      let (first, second) = (pick(verdicts), pick(verdicts))
      let action = pick([
        first, first, first, isExact ? "reject" : "drop", "iifname NE LINK \(first)",
        "ct state vmap { new : \(first), established : \(second) }",
        "oifname vmap { LINK : \(first), * : \(second) }",
        "IP daddr vmap { NET : \(first), \(lab.address(79, 1)) : \(second) }",
      ])
      return fill("\(match) \(action)") + "\n"
    }.joined()
  }

  private mutating func hooks() -> [String] {
    ["forward", "input"] + (isExact ? [] : [pick(["prerouting", "output", "postrouting"])])
  }

  mutating func nftables() -> String {
    var text = "table \(pick(["inet", lab.family])) other {\n"
    text += "set networks { type ipv\(lab.isIPv6 ? 6 : 4)_addr; flags interval; "
    text += fill("elements = { NET }; }\n")
    for level in [3, 2, 1] { text += "chain c\(level) {\n\(nftRules(level: level))}\n" }
    for hook in hooks() {
      text += "chain \(hook) { type filter hook \(hook) "
      text += "priority \(pick([-300, -200, -150, -100, 0, 100, 200])); "
      text += "policy \(pick(["accept", "drop"]));\n"
      text += (isExact ? "ct state established accept\n" : "") + nftRules(level: 0) + "}\n"
    }
    return text + "}"
  }

  private static let iptablesMatches = [
    "NOT -p L4", "-p L4 NOT --dport PORT", "-p L4 NOT --dport SPAN", "NOT -d HOST", "NOT -d NET",
    "-p L4 -m multiport NOT --dports 22,7000:7379,8081", "-p L4 -m multiport --dports 1:9,8080",
    "-p tcp NOT --syn", "NOT -i LINK", "NOT -o LINK", "NOT -o eth+", "-m comment --comment text",
    "-m conntrack NOT --ctstate DNAT", "-m conntrack NOT --ctstate INVALID,UNTRACKED",
    "-m state NOT --state NEW", "-m conntrack NOT --ctorigdst NET",
    "-m addrtype NOT --dst-type LOCAL",
    "-m conntrack NOT --ctorigdstport PORT", "-m addrtype NOT --dst-type MULTICAST",
  ]
  private static let inexactIPTablesMatches = [
    "NOT -s HOST", "-p L4 NOT --sport SPAN", "-m limit --limit 1000/s", "-m mark NOT --mark 0",
    "-m conntrack NOT --ctstate ESTABLISHED", "-m conntrack NOT --ctstate SNAT",
    "-m conntrack NOT --ctstatus CONFIRMED", "-p L4 -m multiport NOT --ports 80,8080",
    "-m addrtype NOT --dst-type UNICAST", "-m conntrack --ctdir REPLY",
  ]

  /// Input for iptables-restore(8) that replaces the tables `filter` and `mangle`.
  mutating func iptables() -> String {
    let (used, table) = (hooks().map { $0.uppercased() }, isExact ? "filter" : "mangle")
    var lines = ["*filter", ":INPUT ACCEPT", ":FORWARD ACCEPT", "COMMIT", "*mangle"]
    lines += ["PREROUTING", "INPUT", "FORWARD", "OUTPUT", "POSTROUTING"].map { ":\($0) ACCEPT" }
    lines += ["COMMIT", "*\(table)"] + used.map { ":\($0) \(pick(["ACCEPT", "DROP"]))" }
    lines += (1...3).map { ":c\($0) -" }
    for hook in used {
      if isExact { lines.append("-A \(hook) -m conntrack --ctstate ESTABLISHED -j ACCEPT") }
      lines += (0..<2).map { _ in "-A \(hook) \(pick(["-j", "-g"])) c\(pick([1, 2, 3]))" }
    }
    for level in 1...3 {
      let targets =
        ["-j ACCEPT", "-j DROP", "-j RETURN", "-j LOG", isExact ? "-j REJECT" : ""]
        + (level..<3).flatMap { ["-j c\($0 + 1)", "-g c\($0 + 1)"] }
      for _ in 0..<random.below(6) {
        let match = pick(Self.iptablesMatches + (isExact ? [] : Self.inexactIPTablesMatches))
        lines.append(fill("-A c\(level) \(match) \(pick(targets))"))
      }
    }
    return (lines + ["COMMIT"]).joined(separator: "\n")
  }
}
