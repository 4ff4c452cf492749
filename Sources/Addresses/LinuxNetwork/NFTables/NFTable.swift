import Glibc

/// Identifies an nf_tables table, and lists its contents.
struct NFTable: Hashable, CustomStringConvertible {
  /// The NFPROTO_ numbers of the families that Quoin uses or has used.
  enum Family: UInt8 {
    case inet = 1
    case ip = 2
    case arp = 3
    case netdev = 5
    case ip6 = 10
  }

  /// The NFT_MSG_GET requests.
  enum Listing: UInt16 {
    case tables = 1
    case chains = 4
    case rules = 7
    case elements = 13
  }

  let family: Family
  let name: String

  var description: String { "\(family) \(name)" }

  static func all(by socket: NetlinkSocket) throws(NetworkError) -> [NFTable] {
    let query = NetlinkMessage(10 << 8 | Listing.tables.rawValue, .dump, header: [0, 0, 0, 0])
    return try socket.dump(query, "list nftables tables").compactMap { reply in
      guard let family = reply.payload.first.flatMap(Family.init),
        let name = reply.attributes(after: 4)[text: 1]
      else { return nil }
      return NFTable(family: family, name: name)
    }
  }

  /// The attributes of each of this table's objects of one kind.
  func list(
    _ listing: Listing, set: String? = nil, by socket: NetlinkSocket
  ) throws(NetworkError) -> [[NetlinkReply.Attribute]] {
    try socket.dump(query(listing, set: set), "list the nftables table \(self)")
      .map { $0.attributes(after: 4) }.filter { $0[text: 1] == name }
  }

  func query(_ listing: Listing, set: String?) -> NetlinkMessage {
    var query = message(listing.rawValue, .dump)
    if let set { query.attribute(2, set) }
    return query
  }

  /// The byte counters of a set's elements, by key.
  func byteCounts(of set: String, by socket: NetlinkSocket) throws(NetworkError)
    -> [[UInt8]: UInt64]
  {
    var counts: [[UInt8]: UInt64] = [:]
    for element in try list(.elements, set: set, by: socket).flatMap({ $0[nested: 3] }) {
      let attributes = NFTablesAttributes(element.payload)
      counts[Array(attributes.data(1) ?? [])] =
        ByteOrder.network(attributes.nested(7).data(2) ?? [], at: 0, as: UInt64.self)
    }
    return counts
  }

  func elements(of set: String, by socket: NetlinkSocket) throws(NetworkError) -> [NFTablesBatch
    .Element]
  {
    try list(.elements, set: set, by: socket).flatMap { $0[nested: 3] }.map { element in
      let attributes = NetlinkReply.attributes(in: element.payload)
      return NFTablesBatch.Element(
        key: Array(attributes[nested: 1][payload: 1] ?? []),
        chain: attributes[nested: 2][nested: 2][text: 2])
    }
  }

  func contains(_ key: [UInt8], in set: String, by socket: NetlinkSocket) throws(NetworkError)
    -> Bool
  {
    var lookup = message(Listing.elements.rawValue, [])
    lookup.attribute(2, set)
    lookup.nest(3) { $0.nest(1) { $0.nest(1) { $0.attribute(1, key) } } }
    do { _ = try socket.get(lookup, "look up an element of \(set)") } catch .refused(_, ENOENT) {
      return false
    }
    return true
  }

  func message(_ type: UInt16, _ flags: NetlinkMessage.Flags) -> NetlinkMessage {
    // The upper byte of the type is NFNL_SUBSYS_NFTABLES. The header is a `struct nfgenmsg`.
    var message = NetlinkMessage(10 << 8 | type, flags, header: [family.rawValue, 0, 0, 0])
    message.attribute(1, name)  // NFTA_{TABLE_NAME, SET_TABLE, CHAIN_TABLE, RULE_TABLE, …}
    return message
  }
}
