/// An nf_tables table that this process has installed. Any privileged program can remove it, and a
/// firewall reload (`nft flush ruleset`) does.
package struct InstalledNFTable {
  private let name: String
  private let family: UInt8
  private let ruleCount: Int
  private let socket: NetlinkSocket
  /// The kernel never reuses a handle, so this tells the table from a copy in a saved ruleset.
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
    // NFT_MSG_GETRULE. `nft flush table` removes the rules, but keeps the chains and sets.
    return (try? socket.dump(query(7, .dump), "list nftables rules"))?.count == ruleCount
  }

  /// NFTA_TABLE_HANDLE (4) in the response to NFT_MSG_GETTABLE.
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
