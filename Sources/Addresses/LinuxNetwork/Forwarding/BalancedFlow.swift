import NetworkTypes

/// A connection tracking entry that a load balancer has translated
/// (linux/netfilter/nfnetlink_conntrack.h).
struct BalancedFlow {
  private static let destinationNAT: UInt32 = 0x20  // IPS_DST_NAT

  /// The service address.
  let address: IPAddress
  private let attributes: [NetlinkReply.Attribute]

  /// IPCTNL_MSG_CT_GET for the entries with DNAT. Older kernels ignore the filter (CTA_STATUS).
  static var listRequest: NetlinkMessage {
    var message = NetlinkMessage(1 << 8 | 1, .dump, header: [0, 0, 0, 0])
    message.attribute(3, ByteOrder.network(destinationNAT))
    return message
  }

  /// Nil unless the entry has DNAT and both its directions are sent to the same address. That
  /// excludes other programs' translations, such as a container's published port.
  init?(_ reply: NetlinkReply) {
    let attributes = reply.attributes(after: 4)
    func destination(ofTuple type: UInt16) -> IPAddress? {
      let addresses = attributes[nested: type][nested: 1]
      return (addresses[payload: 2] ?? addresses[payload: 4]).flatMap { IPAddress(bytes: $0) }
    }
    guard let status = attributes[number: 3], status & Self.destinationNAT != 0,
      let address = destination(ofTuple: 1), address == destination(ofTuple: 2)
    else { return nil }
    (self.address, self.attributes) = (address, attributes)
  }

  /// IPCTNL_MSG_CT_DELETE with CTA_TUPLE_ORIG, CTA_ID and CTA_ZONE. Without the tuple, which `init`
  /// requires, it would flush the whole table.
  var deleteRequest: NetlinkMessage {
    var message = NetlinkMessage(
      1 << 8 | 2, .acknowledge, header: [address.family.netfilterNumber, 0, 0, 0])
    for attribute in attributes where [1, 12, 18].contains(attribute.type) {
      message.attribute(attribute.type, Array(attribute.payload))
    }
    return message
  }
}
