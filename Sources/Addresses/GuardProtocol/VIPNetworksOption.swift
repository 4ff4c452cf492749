package import NetworkTypes

/// The `--vip-networks` option with which `kvctl setup` and kvnode start vipguard.
package enum VIPNetworksOption {
  /// Allows the configured VIPs and the networks of service addresses. kvnode may claim any address
  /// in those networks anyway, and a VIP can then be changed within them by editing node.yaml.
  package static func arguments(vips: [IPAddress], serviceNetworks: [IPNetwork]) -> [String] {
    let outside = vips.filter { vip in !serviceNetworks.contains { $0.contains(vip) } }
    let list = serviceNetworks.map(\.description) + outside.map { "\($0)/\($0.bytes.count * 8)" }
    return ["--vip-networks", list.isEmpty ? "none" : list.joined(separator: ",")]
  }
}
