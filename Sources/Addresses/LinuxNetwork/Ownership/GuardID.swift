/// Identifies one run of a guard. It is part of its tables' name and the metric of its addresses.
///
/// The ID is the port of the netlink socket with which the guard monitors the ruleset. That socket
/// belongs to the network namespace, exists exactly as long as the process, stopped or not, and
/// cannot be imitated without CAP_NET_ADMIN.
package struct GuardID: Hashable, Sendable {
  private static let tablePrefix = "quoin_guard_"

  /// Marks a pinned address, which outlives every guard. `random()` never returns it.
  static let pinned = GuardID(port: 0x3fff_ffff)

  let port: UInt32

  init(port: UInt32) { self.port = port }

  /// Nil for another program's table.
  init?(table: String) {
    guard table.hasPrefix(Self.tablePrefix),
      let port = UInt32(table.dropFirst(Self.tablePrefix.count))
    else { return nil }
    self.port = port
    guard self.table == table else { return nil }
  }

  var table: String { Self.tablePrefix + String(port) }

  /// The range excludes the ports that the kernel assigns: process IDs and negative numbers.
  static func random() -> GuardID { GuardID(port: .random(in: 0x4000_0000...0x7fff_ffff)) }

  /// Those of `candidates` that are not running in this network namespace.
  static func dead(among candidates: Set<GuardID>) throws(NetworkError) -> Set<GuardID> {
    var dead = candidates
    for _ in 0..<Limits.livenessListings where !dead.isEmpty {
      dead.subtract(running(in: try SystemFileReader.contents(of: "/proc/thread-self/net/netlink")))
    }
    return dead
  }

  /// Parses /proc/net/netlink, whose first columns are the socket, family, port and groups.
  static func running(in listing: String) -> [GuardID] {
    listing.split(separator: "\n").compactMap { line in
      let fields = line.split(separator: " ", maxSplits: 4)
      guard fields.count > 3, Int32(fields[1]) == NetlinkSocket.Family.netfilter.rawValue,
        UInt32(fields[3], radix: 16) == RulesetMonitor.group
      else { return nil }
      return UInt32(fields[2]).map(GuardID.init(port:))
    }
  }
}
