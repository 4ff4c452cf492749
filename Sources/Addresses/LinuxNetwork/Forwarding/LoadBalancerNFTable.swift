import Glibc
package import NetworkTypes

/// The nftables rules of a load balancer. In nft(8) syntax, for TCP port 80 of 10.0.0.101:
///
///     table ip quoin_0a000065 {
///       chain filter {     # prerouting, after connection tracking
///         ip daddr 10.0.0.101 tcp dport 80 ct state invalid drop
///         ip daddr 10.0.0.101 tcp dport != 80 ip saddr BACKEND tcp sport PORT \
///           ct state != established drop
///       }
///       chain to_backend { ip daddr 10.0.0.101 tcp dport 80 \
///         dnat to jhash ip saddr . tcp sport mod 1024 seed SEED map @buckets }
///       chain set_source { ip daddr != 10.0.0.101 ct original ip daddr 10.0.0.101 \
///         ct original proto-dst 80 snat to 10.0.0.101 }
///     }
///
/// Connections survive a failover: the new holder hashes a client's next packet to the same backend
/// and applies the same SNAT. Until that packet arrives, the new holder drops the backend's
/// packets, which its TCP stack would otherwise answer with a reset. All forwarded packets arrive
/// addressed to the service address, so the fence applies to them.
package struct LoadBalancerNFTable {
  private let address: IPAddress

  package init(for address: IPAddress) { self.address = address }

  /// NFPROTO_IPV4 or NFPROTO_IPV6.
  private var family: UInt8 { address.family == .v4 ? 2 : 10 }

  /// Whether IP forwarding is enabled for packets that arrive on the interface.
  package func isForwardingEnabled(on interface: String) -> Bool {
    let scope = address.family == .v4 ? "ipv4/conf/\(interface)" : "ipv6/conf/all"
    let file = open("/proc/sys/net/\(scope)/forwarding", O_RDONLY | O_CLOEXEC)
    guard file >= 0 else { return false }
    defer { close(file) }
    var digit: UInt8 = 0
    return read(file, &digit, 1) == 1 && digit != UInt8(ascii: "0")
  }

  /// Atomically replaces the load balancer's nftables table, or removes the table if the argument
  /// is nil. Connections already known to conntrack keep their backends.
  @discardableResult
  package func install(
    _ forwarding: PortForwardingRule?, by socket: NFTablesSocket
  ) throws(NetworkError) -> InstalledNFTable? {
    var batch = NFTablesBatch(FenceRules.table(of: address), family: family)
    // Add the table first, because deleting a missing table fails.
    batch.addTable()
    batch.deleteTable()
    if let forwarding {
      batch.addTable()
      addFilter(forwarding, to: &batch)
      addTranslation(forwarding, to: &batch)
    }
    let table = try InstalledNFTable(
      installing: batch, by: socket.opened(), "install the load balancer rules")
    return forwarding == nil ? nil : table
  }

  private func addFilter(_ forwarding: PortForwardingRule, to batch: inout NFTablesBatch) {
    // NF_CT_STATE_INVALID_BIT and NF_CT_STATE_BIT(IP_CT_ESTABLISHED).
    let (invalid, established) = (ByteOrder.host(UInt32(1)), ByteOrder.host(UInt32(2)))
    batch.addChain("filter", type: "filter", hook: 0, priority: -150)
    batch.addRule(
      to: "filter", toPort(.equal, forwarding) + [.load(.state), .compare(.equal, invalid), .drop])
    for target in forwarding.targets {
      batch.addRule(
        to: "filter",
        toPort(.unequal, forwarding) + [
          source, .compare(.equal, target.address.bytes), .load(.transport, offset: 0, count: 2),
          .compare(.equal, ByteOrder.network(target.port)), .load(.state),
          .compare(.unequal, established), .drop,
        ])
    }
  }

  private func addTranslation(_ forwarding: PortForwardingRule, to batch: inout NFTablesBatch) {
    let length = address.bytes.count
    batch.addChain("to_backend", type: "nat", hook: 0, priority: -100)
    if !forwarding.buckets.isEmpty {
      let targets = forwarding.targets.map {
        $0.address.bytes + ByteOrder.network($0.port) + [0, 0]
      }
      // Compute nft(8)'s type number for the map's values, which concatenate an address and a port:
      // `ipv4_addr . inet_service` or `ipv6_addr . inet_service`.
      let type: UInt32 = (address.family == .v4 ? 7 : 8) << 6 | 13
      batch.addMap("buckets", id: 1, valueType: type, forwarding.buckets.map { targets[Int($0)] })
      batch.addRule(
        to: "to_backend",
        toPort(.equal, forwarding) + [
          source, .load(.transport, offset: 0, count: 2, after: length),
          .hash(count: length + 4, modulo: PortForwardingRule.bucketCount, seed: forwarding.seed),
          .map("buckets", id: 1), .translateDestination(family: family, addressLength: length),
        ])
    }
    batch.addChain("set_source", type: "nat", hook: 4, priority: 100)
    // Apply SNAT only to packets that DNAT has redirected to a backend. A packet whose destination
    // is still the service address comes from a local client on a host that does not hold the
    // address. Its source address must not change.
    batch.addRule(
      to: "set_source",
      [
        destination, .compare(.unequal, address.bytes),
        .load(address.family == .v4 ? .destinationV4 : .destinationV6),
        .compare(.equal, address.bytes), .load(.destinationPort),
        .compare(.equal, ByteOrder.network(forwarding.port)), .load(address.bytes),
        .translateSource(family: family),
      ])
  }

  private var source: NFTablesExpression {
    .load(.network, offset: address.family == .v4 ? 12 : 8, count: address.bytes.count)
  }

  private var destination: NFTablesExpression {
    .load(.network, offset: address.family == .v4 ? 16 : 24, count: address.bytes.count)
  }

  /// Matches TCP or UDP packets sent to the service address whose destination port equals, or
  /// differs from, the load-balanced port.
  private func toPort(_ comparison: NFTablesExpression.Comparison, _ rules: PortForwardingRule)
    -> [NFTablesExpression]
  {
    [
      destination,
      .compare(.equal, address.bytes), .load(NFTablesExpression.MetaKey.transport),
      .compare(.equal, [rules.isUDP ? 17 : 6]), .load(.transport, offset: 2, count: 2),
      .compare(comparison, ByteOrder.network(rules.port)),
    ]
  }
}
