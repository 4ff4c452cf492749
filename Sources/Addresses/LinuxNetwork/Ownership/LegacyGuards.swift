import Glibc
import NetworkTypes

/// Recognizes what belongs to guards of earlier releases, which have no `GuardID`. For each address
/// they have tables named after it, and a packet socket whose filter contains it.
enum LegacyGuards {
  /// The number of bytes that their socket filters accept.
  static let captureLength = 512

  /// The address in a name such as `quoin_0a4d0064`, or nil for any other table.
  static func address(ofTable name: String) -> IPAddress? {
    let prefix = "quoin_"
    guard name.hasPrefix(prefix) else { return nil }
    var digits = name.dropFirst(prefix.count)
    var bytes: [UInt8] = []
    while let byte = UInt8(digits.prefix(2), radix: 16) {
      bytes.append(byte)
      digits = digits.dropFirst(2)
    }
    // The comparison rejects uppercase letters, signs, an odd number of digits and any suffix.
    guard let address = IPAddress(bytes: bytes), prefix + address.hexadecimal == name else {
      return nil
    }
    return address
  }

  /// Those of `candidates` that no such guard is serving. Nil if the kernel lacks packet_diag.
  static func abandoned(among candidates: Set<IPAddress>) throws(NetworkError) -> Set<IPAddress>? {
    guard !candidates.isEmpty else { return [] }
    // struct packet_diag_req: family, protocol, padding, inode, PACKET_SHOW_FILTER, cookie.
    let request: [UInt8] =
      [UInt8(AF_PACKET), 0, 0, 0, 0, 0, 0, 0] + ByteOrder.host(UInt32(0x20))
      + ByteOrder.host(UInt64(0))
    let sockets: [NetlinkReply]
    do {
      sockets = try NetlinkSocket(.socketDiagnostics)
        .dump(NetlinkMessage(20, .dump, header: request), "list packet sockets")
    } catch .refused(_, ENOENT), .unsupported {
      return nil
    }
    // PACKET_DIAG_FILTER follows a `struct packet_diag_msg`.
    let filters = Set(sockets.compactMap { $0.attributes(after: 16)[payload: 7] })
    return candidates.filter {
      let filter = PacketFilter(for: $0, captureLength: captureLength)
      return !filters.contains(filter.instructions.flatMap(\.bytes)[...])
    }
  }
}
