import Glibc
package import NetworkTypes

/// An address on an interface of this host, as RTM_NEWADDR describes it (linux/if_addr.h).
package struct ConfiguredAddress: Equatable {
  static let newAddress: UInt16 = 20  // RTM_NEWADDR
  static let deletedAddress: UInt16 = 21  // RTM_DELADDR

  package let address: IPAddress
  package let prefixLength: UInt8
  package let interface: Int32
  /// Whether this is a /32 or /128, as Quoin's addresses always are.
  var isHost: Bool { Int(prefixLength) == address.family.byteCount * 8 }
  /// Whether the address is tagged as added by Quoin.
  package let isOurs: Bool
  /// The guard that added the address. Nil for the address of another program.
  let owner: GuardID?
  package var isPinned: Bool { owner == .pinned }

  /// Parses an RTM_NEWADDR or RTM_DELADDR message. Returns nil for other or truncated messages.
  init?(_ reply: NetlinkReply) {
    guard [Self.newAddress, Self.deletedAddress].contains(reply.type),
      let prefixLength = reply.payload.dropFirst().first,
      let interface = ByteOrder.host(reply.payload, at: 4, as: Int32.self)
    else { return nil }
    let attributes = reply.attributes(after: 8)
    func payload(_ type: UInt16) -> ArraySlice<UInt8>? {
      attributes.first { $0.type == type }?.payload
    }
    // Prefer IFA_LOCAL (2): on a point-to-point link, IFA_ADDRESS (1) is the address of the remote
    // end.
    guard let address = (payload(2) ?? payload(1)).flatMap({ IPAddress(bytes: $0) }) else {
      return nil
    }
    self.address = address
    self.prefixLength = prefixLength
    self.interface = interface
    let label = payload(3).map { String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self) }
    let isTagged = payload(11).map { Array($0) == [RTNetlinkMessages.tag] } ?? false
    let flags = payload(8).flatMap { ByteOrder.host($0, at: 0, as: UInt32.self) } ?? 0
    let looksLikeLease = address.family == .v6 && Self.looksLikeLease(flags, lifetimes: payload(6))
    let metric = payload(9).flatMap { ByteOrder.host($0, at: 0) }.map(GuardID.init(port:))
    // Treat only /32 and /128 addresses as added by Quoin, so that an operator's subnet address
    // with the same tag is never removed.
    isOurs =
      Int(prefixLength) == address.family.byteCount * 8
      && (isTagged || looksLikeLease || metric == .pinned
        || label?.hasSuffix(RTNetlinkMessages.labelSuffix) == true)
    owner = isOurs ? metric : nil
  }

  /// Guesses whether Quoin added an IPv6 address. Kernels before 5.18 do not store the IFA_PROTO
  /// tag, and IPv6 addresses have no label, so the address's properties must be used instead.
  /// Quoin's addresses are deprecated from the start, have no prefix route, skip duplicate address
  /// detection, and have a lifetime of at most a minute.
  private static func looksLikeLease(_ flags: UInt32, lifetimes: ArraySlice<UInt8>?) -> Bool {
    let leaseFlags = RTNetlinkMessages.noDuplicateDetection | RTNetlinkMessages.noPrefixRoute
    guard flags & leaseFlags == leaseFlags, let lifetimes,
      let preferred = ByteOrder.host(lifetimes, at: 0, as: UInt32.self),
      let valid = ByteOrder.host(lifetimes, at: 4, as: UInt32.self)
    else { return false }
    return preferred == 0 && valid <= Limits.maxLifetime
  }

  /// The entries for `address` on all interfaces.
  static func all(
    of address: IPAddress, by socket: NetlinkSocket
  ) throws(NetworkError) -> [ConfiguredAddress] {
    try socket.dump(RTNetlinkMessages.listAddresses(address.family), "list addresses")
      .compactMap(ConfiguredAddress.init).filter { $0.address == address }
  }
}
