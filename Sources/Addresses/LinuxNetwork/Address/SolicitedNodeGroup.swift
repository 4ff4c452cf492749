import Glibc
import NetworkTypes

/// Membership of an IPv6 address's solicited-node multicast group (RFC 4291 §2.7.1).
///
/// The kernel joins it only some milliseconds after RTM_NEWADDR returns. A solicitation in that
/// window is lost and retransmitted after a second; joining early avoids that.
final class SolicitedNodeGroup {
  private let descriptor: Int32

  /// Joins the group for the lifetime of this object.
  init(of address: IPAddress, on interface: NetworkInterface) throws(NetworkError) {
    descriptor = socket(AF_INET6, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    guard descriptor >= 0 else { throw .system("open a multicast socket", errno) }
    // Build a `struct ipv6_mreq` (linux/in6.h): the multicast group address followed by the
    // interface index. Socket option 20 is IPV6_ADD_MEMBERSHIP.
    let request = Self.group(of: address) + ByteOrder.host(interface.index)
    let code = setsockopt(
      descriptor, Int32(IPPROTO_IPV6), 20, request, socklen_t(request.count))
    guard code == 0 else { throw .system("join the address's multicast group", errno) }
  }

  deinit { close(descriptor) }

  /// Returns the solicited-node multicast address: the prefix ff02::1:ff00:0/104 followed by the
  /// last 24 bits of `address`.
  static func group(of address: IPAddress) -> [UInt8] {
    [0xff, 0x02] + [UInt8](repeating: 0, count: 9) + [1, 0xff] + address.bytes.suffix(3)
  }
}
