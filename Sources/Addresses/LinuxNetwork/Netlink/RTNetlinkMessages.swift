import Glibc
import NetworkTypes

/// Requests of rtnetlink(7) about addresses and links (linux/rtnetlink.h, linux/if_addr.h).
enum RTNetlinkMessages {
  /// The IFA_PROTO value that identifies Quoin's addresses after a crash; `ip address` shows `proto
  /// 0x51` (ASCII Q). Requires kernel 5.18.
  static let tag: UInt8 = 0x51
  /// The IFA_LABEL suffix that identifies Quoin's IPv4 addresses on older kernels. For IPv6,
  /// `ConfiguredAddress` uses a heuristic.
  static let labelSuffix = ":vip"

  static let noDuplicateDetection: UInt32 = 0x02  // IFA_F_NODAD
  static let noPrefixRoute: UInt32 = 0x200  // IFA_F_NOPREFIXROUTE

  /// RTM_NEWADDR: adds the address, or gives it a new lifetime in seconds.
  /// - Parameter owner: stored as the metric, which has no effect without a prefix route.
  static func setAddress(
    _ address: IPAddress, on interface: (index: Int32, name: String), seconds: UInt32,
    owner: GuardID? = nil, mode: NetlinkMessage.Flags = .replace
  ) -> NetlinkMessage {
    var message = NetlinkMessage(
      20, [.create, mode, .acknowledge], header: header(address, interface.index))
    if let owner { message.attribute(9, ByteOrder.host(owner.port)) }  // IFA_RT_PRIORITY
    var flags = noPrefixRoute
    var preferred = seconds
    switch address.family {
    case .v4:
      message.attribute(3, label(on: interface.name))  // IFA_LABEL
    case .v6:
      flags |= noDuplicateDetection
      // A preferred lifetime of 0 marks the IPv6 address as deprecated, so that outgoing
      // connections do not pick it as their source address.
      preferred = 0
    }
    appendAddress(address, in: &message)
    message.attribute(8, ByteOrder.host(flags))  // IFA_FLAGS
    // IFA_CACHEINFO (`struct ifa_cacheinfo`): the preferred and valid lifetimes, then two
    // timestamps that the kernel fills in.
    message.attribute(
      6, ByteOrder.host(preferred) + ByteOrder.host(seconds) + [UInt8](repeating: 0, count: 8))
    message.attribute(11, [tag])  // IFA_PROTO
    return message
  }

  /// Builds an RTM_DELADDR request for the address on the interface with this index.
  static func removeAddress(_ address: IPAddress, index: Int32) -> NetlinkMessage {
    var message = NetlinkMessage(21, .acknowledge, header: header(address, index))
    appendAddress(address, in: &message)
    return message
  }

  /// RTM_GETADDR: every address of the family, of all interfaces.
  static func listAddresses(_ family: IPAddress.Family) -> NetlinkMessage {
    NetlinkMessage(22, .dump, header: [code(of: family), 0, 0, 0] + ByteOrder.host(UInt32(0)))
  }

  /// Builds an RTM_GETROUTE request that looks up the route to the address.
  static func route(to address: IPAddress, from source: IPAddress? = nil) -> NetlinkMessage {
    // struct rtmsg: family, destination and source lengths, five further bytes, u32 flags.
    let length = UInt8(address.family.byteCount * 8)
    let header =
      [code(of: address.family), length, source == nil ? 0 : length]
      + [UInt8](repeating: 0, count: 9)
    var message = NetlinkMessage(26, [], header: header)
    message.attribute(1, address.bytes)  // RTA_DST
    if let source { message.attribute(2, source.bytes) }  // RTA_SRC
    return message
  }

  /// Whether a route lookup returned RTM_NEWROUTE with type RTN_LOCAL.
  static func isLocal(_ reply: NetlinkReply) -> Bool {
    reply.type == 24 && reply.payload.dropFirst(7).first == 2
  }

  /// RTM_GETLINK: every interface.
  static func listLinks() -> NetlinkMessage {
    NetlinkMessage(18, .dump, header: [UInt8](repeating: 0, count: 16))
  }

  static func code(of family: IPAddress.Family) -> UInt8 {
    switch family {
    case .v4: UInt8(AF_INET)
    case .v6: UInt8(AF_INET6)
    }
  }

  /// Returns the address label, truncating the interface name so that the label fits IFNAMSIZ (15
  /// bytes plus NUL). The kernel does not require the label to match the interface name.
  private static func label(on interface: String) -> String {
    var name = interface[...]
    while name.utf8.count + labelSuffix.utf8.count > 15 { name.removeLast() }
    return name + labelSuffix
  }

  // struct ifaddrmsg: family, prefix length, flags, scope (0: universe), u32 index.
  private static func header(_ address: IPAddress, _ index: Int32) -> [UInt8] {
    let prefix = UInt8(address.family.byteCount * 8)
    return [code(of: address.family), prefix, 0, 0] + ByteOrder.host(index)
  }

  private static func appendAddress(_ address: IPAddress, in message: inout NetlinkMessage) {
    message.attribute(2, address.bytes)  // IFA_LOCAL
    message.attribute(1, address.bytes)  // IFA_ADDRESS
  }
}
