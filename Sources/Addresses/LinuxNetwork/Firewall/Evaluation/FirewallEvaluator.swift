/// Runs a packet through a base chain in three-valued logic. Where a condition is unknown, both
/// branches are followed, and the packet counts as dropped only if every branch drops it.
struct FirewallEvaluator {
  struct Drop {
    let packet: HypotheticalPacket
    let base: FirewallRuleset.BaseChain
    /// The chain whose rule or policy drops the packet.
    let chain: String
    /// The chains that the packet entered, in order. A rule added to any other has no effect.
    let visited: [String]
  }

  private let ruleset: FirewallRuleset
  private let packet: HypotheticalPacket
  private var mayAccept = false
  private var mayDivert = false
  private var droppingChain: String?
  private var visited: [String] = []
  /// By chain key, whether the packet may return from the chain. Each is evaluated only once.
  private var mayReturnByChainKey: [Int: Bool] = [:]
  private var comparisons = 0

  private init(_ ruleset: FirewallRuleset, _ packet: HypotheticalPacket) {
    (self.ruleset, self.packet) = (ruleset, packet)
  }

  /// One port from each range that TCP clients use: Linux's, IANA's within and above Linux's, the
  /// lower ports of NAT gateways, and the reserved ports of NFS clients.
  private static let clientPorts: [UInt16] = [40_009, 55_001, 64_007, 20_011, 1021]

  /// Where the connection that starts with `first` fails, if it does from every usual client port.
  static func drop(of first: HypotheticalPacket, in ruleset: FirewallRuleset) -> Drop? {
    // UDP clients such as NTP and DHCP use fixed ports, so no sample represents them.
    if first.isUDP { return drop(of: first, from: nil, in: ruleset) }
    // With an unknown port, any rule that accepts a destination port might accept the replies.
    var result: Drop?
    for port in clientPorts {
      guard let found = drop(of: first, from: port, in: ruleset) else { return nil }
      result = result ?? found
    }
    return result
  }

  /// The first point at which the connection is certain to fail.
  private static func drop(
    of first: HypotheticalPacket, from clientPort: UInt16?, in ruleset: FirewallRuleset
  ) -> Drop? {
    var packet = first
    packet.clientPort = clientPort
    // A UDP service such as syslog works without replies.
    for phase in first.isUDP ? [.first] : HypotheticalPacket.Phase.allCases {
      packet.phase = phase
      for hook in packet.path {
        for base in ruleset.baseChains where base.hook == hook {
          guard base.table.family == .inet || base.table.family == packet.family,
            !base.isNAT || phase == .first && !packet.isDirect
          else { continue }
          (packet.hook, packet.priority) = (hook, base.priority)
          var run = FirewallEvaluator(ruleset, packet)
          let reachesPolicy = run.enter(base.key, depth: 0)
          if run.mayDivert { return nil }
          // A NAT chain may not run at all, if Quoin's has already translated the packet.
          if base.isNAT || run.mayAccept || (reachesPolicy && !base.dropsByDefault) { continue }
          let chain = reachesPolicy ? nil : run.droppingChain
          return Drop(packet: packet, base: base, chain: chain ?? base.name, visited: run.visited)
        }
      }
    }
    return nil
  }

  /// Returns whether the packet may return from the chain.
  private mutating func enter(_ key: Int, depth: Int) -> Bool {
    if let known = mayReturnByChainKey[key] { return known }
    guard let chain = ruleset.chains[key], depth <= Limits.Firewall.jumpDepth else {
      mayAccept = true
      return true
    }
    visited.append(chain.name)
    var (continues, returns) = (true, false)
    for rule in chain.rules {
      comparisons += 1
      if comparisons > Limits.Firewall.comparisons { mayDivert = true }
      guard continues, !mayDivert else { break }
      let match = Self.all(rule.conditions) { test($0) }
      if match == false { continue }
      continues = apply(rule.action, in: chain.name, depth: depth, &returns) || match == nil
    }
    mayReturnByChainKey[key] = continues || returns
    return continues || returns
  }

  /// Returns whether the packet may reach the next rule.
  private mutating func apply(
    _ action: FirewallRule.Action, in chain: String, depth: Int, _ returns: inout Bool
  ) -> Bool {
    switch action {
    case .next: return true
    case .accept: mayAccept = true
    case .divert: mayDivert = true
    case .drop: droppingChain = chain
    case .return: returns = true
    case .jump(let key): return enter(key, depth: depth + 1)
    case .goto(let key): returns = enter(key, depth: depth + 1) || returns
    case .verdictMap(let operands, let set):
      let (actions, isCertain) = lookUp(operands, in: set)
      return actions.reduce(!isCertain) { apply($1, in: chain, depth: depth, &returns) || $0 }
    }
    return false
  }

  private mutating func test(_ condition: FirewallRule.Condition) -> Bool? {
    switch condition {
    case .unknown: return nil
    case .between(let operand, let low, let high): return packet[operand].isBetween(low, high)
    case .not(let inner): return test(inner).map(!)
    case .any(let options): return Self.all(options) { test($0).map(!) }.map(!)
    case .member(let operands, let set):
      let (actions, isCertain) = lookUp(operands, in: set)
      return isCertain || actions.isEmpty ? isCertain : nil
    }
  }

  /// The actions of the elements that may match, and whether one of them is certain to.
  private mutating func lookUp(
    _ operands: [FirewallRule.Operand], in set: Int
  ) -> (actions: [FirewallRule.Action], isCertain: Bool) {
    guard let elements = ruleset.sets[set] else { return ([.accept], false) }
    comparisons += elements.count
    let key = operands.map { packet[$0] }
    var actions: [FirewallRule.Action] = []
    var isCertain = false
    // Ranges of concatenations can overlap, so only the catch-all element is ever excluded.
    for element in elements where !(isCertain && element.ranges.isEmpty) {
      let match = Self.all(zip(key, element.ranges)) { $0.isBetween($1.lowerBound, $1.upperBound) }
      if match != false { actions.append(element.action) }
      if match == true { isCertain = true }
    }
    return (actions, isCertain)
  }

  private static func all<Item>(_ items: some Sequence<Item>, _ test: (Item) -> Bool?) -> Bool? {
    var result: Bool? = true
    for item in items {
      let match = test(item)
      if match == false { return false }
      if match == nil { result = nil }
    }
    return result
  }
}
