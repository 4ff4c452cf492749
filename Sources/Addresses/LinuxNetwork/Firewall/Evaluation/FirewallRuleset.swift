/// The other programs' rules. A chain or set that is referred to but absent could not be read.
struct FirewallRuleset {
  /// NFPROTO_ numbers, with the names that nft(8) uses.
  enum Family: UInt8, CaseIterable {
    case inet = 1
    case ip = 2
    case ip6 = 10
  }

  /// `enum nf_inet_hooks`.
  enum Hook: Int, CaseIterable {
    case prerouting, input, forward, output, postrouting

    var iptablesName: String { "\(self)".uppercased() }
  }

  struct Table: Hashable {
    let family: Family
    let name: String
    /// Nil for a table of iptables-legacy.
    let handle: UInt64?
  }

  struct BaseChain: Hashable {
    let table: Table
    let name: String
    let key: Int
    let hook: Hook
    var priority: Int32
    let isNAT: Bool
    let dropsByDefault: Bool
  }

  struct Chain: Hashable {
    let name: String
    var rules: [FirewallRule] = []
  }

  struct SetElement: Hashable {
    /// One range for each field of the key. The catch-all element has none, and comes last.
    var ranges: [ClosedRange<UInt128>]
    let action: FirewallRule.Action
  }

  /// In the order in which the chains of one hook run.
  var baseChains: [BaseChain] = []
  var chains: [Int: Chain] = [:]
  var sets: [Int: [SetElement]] = [:]
}
