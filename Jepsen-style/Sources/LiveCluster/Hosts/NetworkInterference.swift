/// A change to a host's network, as shell scripts for its namespace.
struct NetworkInterference {
  let name: String
  let inject: String
  var undo = ":"
  /// Whether the change itself may cut off the host or its container.
  var cutsTraffic = false

  /// The forms that a kind takes. Empty for a kind that is more than a script.
  static func variants(of kind: InterferenceKind, on host: SharedHost) -> [Self] {
    switch kind {
    case .flushRules:
      [
        flush(""),
        Self(name: "firewall reload", inject: "nft 'flush ruleset; \(SharedHost.firewall)'"),
      ]
    case .flushFamily: ["ip", "ip6", "inet", "arp", "netdev"].map(flush)
    case .dropForwarded:
      [
        filter("ip", "policy drop"), filter("inet", "reject"),
        filter("inet", "policy drop; ct state established,related accept; iifname pod accept"),
      ]
    case .sysctl:
      [
        ("ipv4/ip_forward", 0), ("ipv4/conf/eth0/forwarding", 0), ("ipv4/conf/all/rp_filter", 1),
        ("ipv4/conf/eth0/arp_ignore", 8), ("ipv6/conf/eth0/disable_ipv6", 1),
        ("netfilter/nf_conntrack_tcp_be_liberal", 0),
      ].map { sysctl($0, $1, on: host) }
    case .renameLink:
      [
        Self(
          name: "to lan0", inject: rename("eth0", "lan0", on: host),
          undo: rename("lan0", "eth0", on: host))
      ]
    case .recreateLink:
      [
        Self(name: "at once", inject: "ip link delete eth0\n" + createLink(on: host)),
        Self(
          name: "later", inject: "ip link delete eth0", undo: createLink(on: host),
          cutsTraffic: true),
      ]
    case .relabel:
      [Self(name: "as eth0:0", inject: label("eth0:0", on: host), undo: label("eth0", on: host))]
    case .changeMAC:
      [
        Self(
          name: host.otherMAC, inject: setMAC(host.otherMAC, on: host),
          undo: setMAC(host.mac, on: host))
      ]
    case .removeAddress:
      ["delete \(host.address)/24", "delete \(host.ipv6Address)/64", "flush scope global"].map {
        Self(
          name: $0, inject: "ip address \($0) dev eth0", undo: host.configure(), cutsTraffic: true)
      }
    case .backendNetwork: backendNetworkFaults(on: host)
    case .backendMAC:
      BackendHost.direct.map {
        let set = "ip -n \($0.namespace) link set eth0 address "
        return Self(name: "of \($0.namespace)", inject: set + $0.otherMAC, undo: set + $0.mac)
      }
    case .dropPath: silentDrops(toward: host)
    case .defaultRoute:
      [
        Self(
          name: "deleted", inject: "ip -6 route delete default", undo: host.configure(),
          cutsTraffic: true)
      ]
    case .foreignNAT: foreignNAT
    case .loadSavedRules, .hangGuard, .hangService, .killHolder, .reexecSystemd, .slowStop,
      .restartUnit:
      []
    }
  }

  private static func backendNetworkFaults(on host: SharedHost) -> [Self] {
    let address = "\(host.insideAddress)/24 dev eth2"
    return [
      Self(name: "link down", inject: "ip link set eth2 down", undo: "ip link set eth2 up"),
      Self(name: "link deleted", inject: "ip link delete eth2", undo: host.createInsideLink),
      Self(name: "link recreated", inject: "ip link delete eth2\n" + host.createInsideLink),
      Self(
        name: "address removed", inject: "ip address delete " + address,
        undo: "ip address add " + address),
      sysctl("ipv4/conf/eth2/forwarding", 0, on: host),
      sysctl("ipv4/conf/eth2/arp_ignore", 8, on: host),
    ]
  }

  /// A container's published port, and a gateway's masquerading.
  private static var foreignNAT: [Self] {
    [
      "prerouting priority dstnat; tcp dport \(BackendHost.port) iifname eth0 dnat to 172.17.0.2",
      "postrouting priority srcnat; oifname { eth0, eth2 } ct status dnat masquerade",
    ].map {
      Self(
        name: $0, inject: "nft 'table ip other { chain nat { type nat hook \($0); }; }'",
        undo: "nft delete table ip other")
    }
  }

  /// The switch drops something that it sends to the host, which sees no change at all.
  private static func silentDrops(toward host: SharedHost) -> [Self] {
    let nft = "ip netns exec \(TestNetworkTopology.bridgeNamespace) nft"
    let balancers = [TestAddress.tcpBalancer, .site, .directIPv4].map {
      "ip daddr \($0.rawValue) tcp dport \($0.port)"
    }
    return (["", "ether type arp", "icmpv6 type nd-neighbor-solicit"] + balancers).map { match in
      let rule = "oifname \(TestNetworkTopology.publicPort(host.number)) \(match) drop"
      let chain = "chain c { type filter hook forward priority 0; \(rule); }"
      return Self(
        name: match.isEmpty ? "everything" : match,
        inject: "\(nft) 'table bridge silent { \(chain); }'",
        undo: "\(nft) delete table bridge silent", cutsTraffic: true)
    }
  }

  private static func flush(_ family: String) -> Self {
    Self(
      name: "flush ruleset \(family)", inject: "nft flush ruleset \(family)",
      undo: "nft '\(SharedHost.firewall)'", cutsTraffic: ["", "ip"].contains(family))
  }

  private static func filter(_ family: String, _ rules: String) -> Self {
    let chain = "chain FORWARD { type filter hook forward priority 0; \(rules); }"
    return Self(
      name: "\(family) \(rules)", inject: "nft 'table \(family) filter { \(chain); }'",
      undo: "nft delete table \(family) filter", cutsTraffic: true)
  }

  private static func sysctl(_ key: String, _ value: Int, on host: SharedHost) -> Self {
    let path = "/proc/sys/net/" + key
    return Self(
      name: "\(key)=\(value)", inject: "cat \(path) >sysctl; echo \(value) >\(path)",
      undo: "cat sysctl >\(path)\n" + host.configure(), cutsTraffic: true)
  }

  private static func rename(_ old: String, _ new: String, on host: SharedHost) -> String {
    "ip link set \(old) down; ip link set \(old) name \(new)\n" + host.configure(new)
  }

  private static func createLink(on host: SharedHost) -> String {
    let (port, bridges) = (
      TestNetworkTopology.publicPort(host.number), TestNetworkTopology.bridgeNamespace
    )
    return """
      ip link add eth0 address \(host.mac) type veth peer name \(port) netns \(bridges)
      ip -n \(bridges) link set \(port) master \(TestNetworkTopology.publicBridge) up
      \(host.configure())
      """
  }

  private static func label(_ label: String, on host: SharedHost) -> String {
    let address = "\(host.address)/24 dev eth0"
    return "ip address delete \(address); ip address add \(address) label \(label)\n"
      + host.configure()
  }

  /// The neighbors forget the host's own address. Announcing the others is Quoin's job.
  private static func setMAC(_ mac: String, on host: SharedHost) -> String {
    let neighbors =
      [TestNetworkTopology.client, TestNetworkTopology.observer] + SharedHost.all.map(\.namespace)
    return "ip link set eth0 address \(mac)\n"
      + neighbors.map { "ip -n \($0) neighbor flush to \(host.address)\n" }.joined()
  }
}
