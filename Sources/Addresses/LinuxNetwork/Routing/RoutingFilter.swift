package import NetworkTypes

/// Keeps a host that forwards packets for load balancers from routing between its networks:
///
///     chain forward { ct status dnat accept; INPUT IS EXTERNAL goto from_external }
///     chain from_external { OUTPUT IS EXTERNAL goto routed }
///     chain routed { counter drop }
///
/// An interface is external if it is listed, is a network card, or is a VLAN or bond. The bridges,
/// veths and tunnels that container runtimes, hypervisors and VPNs add are therefore unaffected.
///
/// Policy routing would survive `nft flush ruleset`, but it cannot match the output interface, and
/// would need a packet mark, which other software also uses. A table with the `owner` flag would
/// survive too, but a ruleset that was saved with it would fail to load.
package struct RoutingFilter: Equatable {
  package static let flag = "--no-routing"
  static let table = NFTable(family: .inet, name: "quoin_no_routing")
  private static let externalKinds = ["vlan", "bond", "team", "vrf", "dsa", "ipoib"]
  /// IFNAMSIZ, which includes the terminator.
  private static let nameBytes = 16

  package let families: [IPAddress.Family]
  package let interfaces: [String]

  /// Nil if there is no family, or if a name is not an interface's.
  package init?(families: [IPAddress.Family], interfaces: [String]) {
    guard !families.isEmpty, interfaces.allSatisfy(Self.canList) else { return nil }
    self.families = IPAddress.Family.both.filter(families.contains)
    self.interfaces = Set(interfaces).sorted()
  }

  /// Parses what follows `flag`, such as `ipv4,ipv6 eth0 br0`.
  package init?(arguments: [String]) {
    let names = arguments.first?.split(separator: ",").map(String.init) ?? []
    let families = IPAddress.Family.both.filter { names.contains(Self.name(of: $0)) }
    guard families.count == names.count else { return nil }
    self.init(families: families, interfaces: Array(arguments.dropFirst()))
  }

  package var arguments: [String] { [families.map(Self.name).joined(separator: ",")] + interfaces }

  /// Excludes the characters that a systemd command line would interpret.
  package static func canList(_ name: String) -> Bool {
    (1..<nameBytes).contains(name.utf8.count) && !name.hasPrefix("-")
      && !name.contains { $0.isWhitespace || "\"'\\%$;".contains($0) }
  }

  package static func remove() throws(NetworkError) {
    var batch = NFTablesBatch(table)
    batch.deleteTable()
    try NetlinkSocket(.netfilter).request(batch.messages, "delete the nftables table \(table)")
  }

  /// Replaces the table atomically.
  func install(by socket: NetlinkSocket) throws(NetworkError) {
    var batch = NFTablesBatch(Self.table)
    batch.deleteTable()
    batch.addTable()
    batch.addChain("forward", at: .forward, priority: 0)
    for chain in ["from_external", "routed"] { batch.addChain(chain) }
    batch.addRule(to: "forward", NFTablesExpression.isDestinationTranslated, [.accept])
    for family in IPAddress.Family.both where !families.contains(family) {
      batch.addRule(to: "forward", family.matchPacket, [.accept])
    }
    ifExternal(.inputName, .inputKind, in: "forward", goTo: "from_external", &batch)
    ifExternal(.outputName, .outputKind, in: "from_external", goTo: "routed", &batch)
    // With br_netfilter, which Docker loads, bridged frames also pass this hook.
    for name in interfaces {
      batch.addRule(
        to: "routed", Self.match(.inputKind, "bridge"), Self.match(.inputName, name),
        Self.match(.outputName, name), [.accept])
    }
    batch.addRule(to: "routed", [.count, .drop])
    try socket.request(batch.messages, "install the nftables table \(Self.table)")
  }

  private func ifExternal(
    _ name: NFTablesExpression.MetaKey, _ kind: NFTablesExpression.MetaKey, in chain: String,
    goTo next: String, _ batch: inout NFTablesBatch
  ) {
    let matches =
      interfaces.map { Self.match(name, $0) } + Self.externalKinds.map { Self.match(kind, $0) }
    for match in matches { batch.addRule(to: chain, match, [.go(to: next)]) }
    // A network card has no kind, so no comparison of its kind matches.
    batch.addRule(to: chain, Self.match(kind, "none", .unequal), [.accept])
    batch.addRule(to: chain, [.go(to: next)])
  }

  private static func match(
    _ key: NFTablesExpression.MetaKey, _ text: String,
    _ comparison: NFTablesExpression.Comparison = .equal
  ) -> [NFTablesExpression] {
    let padding = [UInt8](repeating: 0, count: nameBytes - text.utf8.count)
    return [.load(key), .compare(comparison, Array(text.utf8) + padding)]
  }

  private static func name(of family: IPAddress.Family) -> String {
    family == .v4 ? "ipv4" : "ipv6"
  }
}
