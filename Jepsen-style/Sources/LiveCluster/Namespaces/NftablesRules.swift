internal import RaftTypes

/// Generates the nft(8) rules for one node's namespace and parses their counters.
struct NftablesRules {
  static let table = "qlive"

  /// Returns an nft script that replaces the rules for incoming packets from `sources` without
  /// resetting the packet counters.
  static func script(_ sources: [(node: NodeID, address: String, impairment: LinkImpairment)])
    -> String
  {
    var lines = [
      "add table inet \(table)",
      "add chain inet \(table) in { type filter hook input priority 0; policy accept; }",
      "flush chain inet \(table) in",
    ]
    for (node, address, impairment) in sources {
      for kind in ["cut", "loss", "rate"] {
        lines.append("add counter inet \(table) \(kind)\(node.number)")
      }
      let rule = "add rule inet \(table) in ip saddr \(address)"
      if impairment.isCut { lines.append("\(rule) counter name cut\(node.number) drop") }
      if impairment.loss > 0 {
        lines.append(
          "\(rule) numgen random mod 1000 < \(impairment.loss) counter name loss\(node.number) drop"
        )
      }
      if let rate = impairment.bytesPerSecond {
        // Allow a 64 KiB burst, so that even the largest packet on a veth link can pass the rate
        // limit.
        lines.append(
          "\(rule) limit rate over \(max(rate, 1)) bytes/second burst 65536 bytes "
            + "counter name rate\(node.number) drop")
      }
    }
    return lines.joined(separator: "\n") + "\n"
  }

  /// Parses the output of `nft list counters` into packet counts by counter name.
  static func packets(_ listing: String) -> [String: UInt64] {
    var counts: [String: UInt64] = [:]
    var name: String?
    for line in listing.split(separator: "\n") {
      let fields = line.split { $0 == " " || $0 == "\t" }
      if fields.first == "counter", fields.count > 1 { name = String(fields[1]) }
      if fields.first == "packets", fields.count > 1, let name {
        counts[name] = UInt64(fields[1])
      }
    }
    return counts
  }
}
