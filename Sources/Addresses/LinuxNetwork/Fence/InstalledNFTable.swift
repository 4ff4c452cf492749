/// An nf_tables table that this process has installed. Another privileged program can delete the
/// table at any time, for example by running `nft flush ruleset` during a firewall reload.
package struct InstalledNFTable {
  private let name: String
  private let family: UInt8
  private let ruleCount: Int
  private let socket: NetlinkSocket
  /// The kernel's handle for the table. Handles are never reused, so a different handle reveals
  /// that the table was replaced, for example by restoring a saved ruleset.
  private var handle: UInt64?

  /// Sends a batch that replaces the whole table.
  init(
    installing batch: NFTablesBatch, by socket: NetlinkSocket, _ operation: String
  ) throws(NetworkError) {
    try socket.request(batch.messages, operation)
    (name, family, ruleCount) = (batch.table, batch.family, batch.ruleCount)
    self.socket = socket
    handle = currentHandle()
  }

  /// Whether the kernel confirms that it still has this table, with all its rules.
  package var isIntact: Bool {
    guard let handle, currentHandle() == handle else { return false }
    // Count the rules too (NFT_MSG_GETRULE), because `nft flush table` removes them but keeps the
    // table and its handle.
    return (try? socket.dump(query(7, .dump), "list nftables rules"))?.count == ruleCount
  }

  /// Queries the table's handle (NFT_MSG_GETTABLE, attribute NFTA_TABLE_HANDLE). Returns nil if the
  /// table is missing or the query fails.
  private func currentHandle() -> UInt64? {
    let reply = try? socket.get(query(1, []), "look up an nftables table")
    let attribute = reply?.attributes(after: 4).first { $0.type == 4 }
    return attribute.flatMap { ByteOrder.host($0.payload, at: 0, as: UInt64.self) }
  }

  private func query(_ type: UInt16, _ flags: NetlinkMessage.Flags) -> NetlinkMessage {
    var message = NetlinkMessage(10 << 8 | type, flags, header: [family, 0, 0, 0])
    message.attribute(1, name)  // NFTA_TABLE_NAME, NFTA_RULE_TABLE
    return message
  }
}
