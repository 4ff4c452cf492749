package import NetworkTypes

/// An interface's state from RTM_NEWLINK (linux/rtnetlink.h `struct ifinfomsg`, linux/if_link.h).
package struct LinkState: Equatable {
  static let newLink: UInt16 = 16  // RTM_NEWLINK
  static let deletedLink: UInt16 = 17  // RTM_DELLINK

  package let index: Int32
  package let name: String
  package let alternativeNames: [String]
  package let isUp: Bool
  package let hasCarrier: Bool
  /// Nil if the link is not Ethernet.
  package let hardwareAddress: HardwareAddress?

  /// Parses an RTM_NEWLINK or RTM_DELLINK message. Returns nil for other or truncated messages.
  init?(_ reply: NetlinkReply) {
    // struct ifinfomsg: family, padding, u16 type, s32 index, u32 flags, u32 change.
    guard [Self.newLink, Self.deletedLink].contains(reply.type),
      let hardwareType = ByteOrder.host(reply.payload, at: 2, as: UInt16.self),
      let index = ByteOrder.host(reply.payload, at: 4, as: Int32.self),
      let flags = ByteOrder.host(reply.payload, at: 8, as: UInt32.self)
    else { return nil }
    self.index = index
    isUp = flags & 0x1 != 0  // IFF_UP
    hasCarrier = flags & 0x10000 != 0  // IFF_LOWER_UP
    let ethernet: UInt16 = 1  // ARPHRD_ETHER
    let attributes = reply.attributes(after: 16)
    name = attributes[text: 3] ?? ""  // IFLA_IFNAME
    // IFLA_ALT_IFNAME in IFLA_PROP_LIST.
    alternativeNames = NetlinkReply.attributes(in: attributes[payload: 52] ?? []).compactMap {
      [$0][text: 53]
    }
    hardwareAddress =
      hardwareType == ethernet
      ? attributes.first { $0.type == 1 }  // IFLA_ADDRESS
        .flatMap { HardwareAddress(bytes: $0.payload) } : nil
  }

  static func all(by socket: NetlinkSocket) throws(NetworkError) -> [LinkState] {
    try socket.dump(RTNetlinkMessages.listLinks(), "list interfaces")
      .compactMap(LinkState.init)
  }
}
