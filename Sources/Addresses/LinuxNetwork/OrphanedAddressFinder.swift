internal import Determinism
package import NetworkTypes

/// Finds the addresses and nftables fences that Quoin processes have left on this host.
package enum OrphanedAddressFinder {
  /// Returns, sorted, all addresses that Quoin added to an interface or installed an nftables fence
  /// for. The owning process may still be running.
  package static func addresses() throws(NetworkError) -> [IPAddress] {
    var found = try fencedAddresses()
    let socket = try NetlinkSocket(.route)
    for family in [IPAddress.Family.v4, .v6] {
      let replies = try socket.dump(RTNetlinkMessages.listAddresses(family), "list addresses")
      for reply in replies {
        guard let entry = ConfiguredAddress(reply), entry.isOurs else { continue }
        if !found.contains(entry.address) { found.append(entry.address) }
      }
    }
    return found.sorted()
  }

  /// Returns the addresses that have a fence table (NFT_MSG_GETTABLE), or an empty array if the
  /// kernel lacks nf_tables.
  private static func fencedAddresses() throws(NetworkError) -> [IPAddress] {
    do {
      let socket = try NetlinkSocket(.netfilter)
      // The message type has NFNL_SUBSYS_NFTABLES (10) in its upper byte and NFT_MSG_GETTABLE (1)
      // in its lower byte. The header is a `struct nfgenmsg` with family NFPROTO_NETDEV (5).
      let query = NetlinkMessage(10 << 8 | 1, .dump, header: [5, 0, 0, 0])
      return try socket.dump(query, "list nftables fences").compactMap { reply in
        // NFTA_TABLE_NAME is 1.
        let name = reply.attributes(after: 4).first { $0.type == 1 }?.payload.prefix { $0 != 0 }
        return name.flatMap { FenceRules.address(ofTable: String(decoding: $0, as: UTF8.self)) }
      }
    } catch .unsupported {
      return []
    }
  }
}

extension FenceRules {
  /// The address encoded in a fence's table name, or nil for another program's table.
  static func address(ofTable name: String) -> IPAddress? {
    var digits = Array(name.utf8)[...]
    for letter in "quoin_".utf8 {
      guard digits.popFirst() == letter else { return nil }
    }
    var bytes: [UInt8] = []
    while let high = digits.popFirst(), let low = digits.popFirst() {
      guard let byte = UInt8(String(decoding: [high, low], as: UTF8.self), radix: 16) else {
        return nil
      }
      bytes.append(byte)
    }
    // Convert the address back to a table name and compare. This rejects names with uppercase
    // letters, signs or an odd number of hex digits.
    guard let address = IPAddress(bytes: bytes), table(of: address) == name else { return nil }
    return address
  }
}
