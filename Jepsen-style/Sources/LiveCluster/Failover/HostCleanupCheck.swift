/// Checks that a stopped cluster left no network state on its hosts and removed none of their own
/// addresses.
enum HostCleanupCheck {
  /// Returns a message for each leftover address, nftables table or routing rule, and for each lost
  /// address.
  static func find(_ lab: NamespaceTestCluster) throws(HarnessError) -> [String] {
    var found: [String] = []
    for host in lab.plan.hosts {
      let name = TestNetworkTopology.host(host)
      let expected = [
        TestNetworkTopology.publicAddress(host) + "/24",
        TestNetworkTopology.privateAddress(host) + "/24",
      ]
      let addresses = try Self.addresses(on: name)
      found += addresses.filter { !expected.contains($0) }.map { "\(name): address \($0)" }
      found += expected.filter { !addresses.contains($0) }.map { "\(name): lost \($0)" }
      let tables = try ExternalCommand.run(
        NetworkNamespace(named: name).commandPrefix + ["nft", "list", "tables"])
      found += tables.split(separator: "\n").map { "\(name): \($0)" }
      let rules = try ExternalCommand.run(["ip", "-n", name, "rule"]).split(separator: "\n")
      // By default, Linux has three routing policy rules: local, main and default.
      if rules.count > 3 { found += rules.map { "\(name): rule \($0)" } }
    }
    return found
  }

  /// Whether the host still has its permanent (non-virtual) IP address.
  static func hasOwnAddress(_ host: Int) throws(HarnessError) -> Bool {
    try addresses(on: TestNetworkTopology.host(host)).contains(
      TestNetworkTopology.publicAddress(host) + "/24")
  }

  // Parses lines such as `2: eth0    inet 10.77.0.11/24 scope global eth0`.
  private static func addresses(on name: String) throws(HarnessError) -> [String] {
    let listing = try ExternalCommand.run(["ip", "-n", name, "-o", "-4", "address", "show"])
    return listing.split(separator: "\n").compactMap { line in
      let fields = line.split(separator: " ")
      guard fields.count > 3, fields[1] != "lo" else { return nil }
      return String(fields[3])
    }
  }
}
