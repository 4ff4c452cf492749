import NetworkTypes

/// Describes a drop, with the command that lets the traffic through the firewall that caused it.
struct FirewallAdvice {
  let drop: FirewallEvaluator.Drop
  let traffic: ServiceTraffic
  let backend: PortForwardingRule.Target?

  private var table: FirewallRuleset.Table { drop.base.table }
  private var transport: String { traffic.isUDP ? "udp" : "tcp" }
  private var port: UInt16 { backend?.port ?? traffic.port }

  var message: String {
    let requests = backend == nil ? "packets for port \(port)" : "forwarded packets"
    let packets = drop.packet.phase == .reply ? "replies from port \(port)" : requests
    let cause =
      "the firewall drops \(packets) in table \(table.family) \(Self.printable(table.name)), "
      + "chain \(Self.printable(drop.chain))"
    let message = "\(cause); run: \(ufw ?? firewalld ?? iptables ?? nft)"
    // Recent versions of firewalld own their table, so that nft cannot add to it.
    guard table.name != "firewalld" || firewalld != nil,
      message.utf8.count <= Limits.Firewall.messageBytes,
      [table.name, drop.base.name].allSatisfy({ $0 == Self.printable($0) })
    else { return "\(cause); see FIREWALLS.md" }
    return message
  }

  /// Other programs choose the names, and the operator pastes the command into a root shell.
  private static func printable(_ name: String) -> String {
    String(
      name.prefix(64).map {
        $0.isASCII && ($0.isLetter || $0.isNumber || "_-./".contains($0)) ? $0 : "?"
      })
  }

  private var ufw: String? {
    let chain = "\(table.family == .ip6 ? "ufw6" : "ufw")-user-\(drop.base.hook)"
    guard drop.packet.phase == .first, drop.visited.contains(chain) else { return nil }
    let (command, destination) =
      drop.base.hook == .forward
      ? ("ufw route", backendNetwork) : ("ufw", "\(backend?.address ?? traffic.address)")
    let action = drop.base.hook == .output ? "allow out" : "allow"
    return "\(command) prepend \(action) proto \(transport) to \(destination) port \(port)"
  }

  /// The smallest network that has all backends with this port, since ufw cannot match the address
  /// before translation.
  private var backendNetwork: String {
    let first = backend?.address ?? traffic.address
    let bits = UInt128(leading: first.bytes)
    let length = traffic.backends.filter { $0.port == port }.reduce(8 * first.bytes.count) {
      min($0, (UInt128(leading: $1.address.bytes) ^ bits).leadingZeroBitCount)
    }
    let network = ByteOrder.network(bits & ~(UInt128.max >> length)).prefix(first.bytes.count)
    return "\(IPAddress(bytes: network) ?? first)/\(length)"
  }

  /// firewalld accepts translated connections by default, so this only opens a port in a zone.
  private var firewalld: String? {
    let prefix = table.name == "firewalld" ? "filter_IN_" : "IN_"
    // The interface's zone comes after the zones that are selected by source address.
    let chain = drop.visited.last {
      $0.hasPrefix(prefix) && $0.hasSuffix("_pre") && !$0.hasPrefix(prefix + "policy_")
    }
    guard let chain, chain == Self.printable(chain) else { return nil }
    let zone = chain.dropFirst(prefix.count).dropLast("_pre".count)
    if drop.visited.contains("\(prefix)\(zone)_allow") {
      return "firewall-cmd --zone=\(zone) --add-port=\(port)/\(transport)"
    }
    return "firewall-cmd --zone=\(zone) --add-rich-rule="
      + "'rule priority=-32768 port port=\(port) protocol=\(transport) accept'"
  }

  /// iptables cannot list a table to which nft has added a rule that it does not understand.
  private var iptables: String? {
    guard table.family != .inet, LegacyIPTable.priorities[table.name] != nil,
      drop.base.name == drop.base.hook.iptablesName
    else { return nil }
    let program = "\(table.family)tables\(table.handle == nil ? "-legacy" : "")"
    let option = table.name == "filter" ? "" : " -t \(table.name)"
    let chain = drop.visited.contains("DOCKER-USER") ? "DOCKER-USER" : drop.base.name
    return "\(program)\(option) -I \(chain) \(match.iptables) -j ACCEPT"
  }

  private var nft: String {
    "nft insert rule \(table.family) \(table.name) \(drop.base.name) \(match.nft) accept"
  }

  /// Matches both directions and every backend. Accepting all translated connections would be
  /// shorter, but would also lift the restrictions on containers' published ports.
  private var match: (nft: String, iptables: String) {
    let (family, address, hook) = (drop.packet.family, traffic.address, drop.base.hook)
    if backend != nil, drop.packet.isTracked {
      // The host's other ports stay closed on this address.
      let dnat = hook == .input ? ("ct status dnat ", "--ctstate DNAT ") : ("", "")
      return (
        "\(dnat.0)ct original \(family) daddr \(address)",
        "-m conntrack \(dnat.1)--ctorigdst \(address)"
      )
    }
    if backend != nil, hook == .prerouting {
      let destination = drop.packet.phase == .reply ? traffic.source : address
      return ("\(family) daddr \(destination)", "-d \(destination)")
    }
    let (side, server) = (drop.packet.phase == .reply ? "s" : "d", backend?.address ?? address)
    return (
      "\(family) \(side)addr \(server) \(transport) \(side)port \(port)",
      "-\(side) \(server) -p \(transport) --\(side)port \(port)"
    )
  }
}
