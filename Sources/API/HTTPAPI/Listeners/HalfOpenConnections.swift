internal import Glibc
internal import NIOCore

/// Queries the kernel for connections in SYN-RECEIVED (sock_diag(7)). Their clients may already
/// have sent a request, although `accept` does not return them yet.
enum HalfOpenConnections {
  /// NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY and NLMSG_DONE.
  private static let netlinkProtocol: Int32 = 4
  private static let socketMessage: UInt16 = 20
  private static let doneMessage: UInt16 = 3

  /// Returns nil if the kernel does not support or permit the query.
  static func exist(at address: SocketAddress) -> Bool? {
    let type = Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue)
    let netlink = socket(AF_NETLINK, type, netlinkProtocol)
    guard netlink >= 0 else { return nil }
    defer { close(netlink) }
    let request = request(for: address)
    // Only the first message's header and, for NLMSG_DONE, its error code matter.
    var reply = [UInt16](repeating: 0, count: 10)
    guard send(netlink, request, request.count, 0) == request.count,
      recv(netlink, &reply, 20, 0) == 20
    else { return nil }
    if reply[2] == socketMessage { return true }
    return reply[2] == doneMessage && reply[8...] == [0, 0] ? false : nil
  }

  private static func request(for address: SocketAddress) -> [UInt8] {
    // sin6_addr or sin_addr.
    let field = address.protocol == .inet6 ? 8..<24 : 4..<8
    let host = address.withSockAddr { Array(UnsafeRawBufferPointer(start: $0, count: $1)[field]) }
    let family = UInt8(address.protocol.rawValue)
    let prefixLength = UInt8(host.allSatisfy { $0 == 0 } ? 0 : 8 * host.count)
    let filterSize = 12 + host.count
    var out = ByteBuffer()
    // nlmsghdr, with NLM_F_REQUEST and NLM_F_DUMP.
    out.writeMultipleIntegers(
      UInt32(76 + filterSize), socketMessage, UInt16(0x301), UInt64(0), endianness: .host)
    // inet_diag_req_v2.
    out.writeMultipleIntegers(
      family, UInt8(IPPROTO_TCP), UInt16(0), UInt32(1) << TCP_SYN_RECV, endianness: .host)
    out.writeRepeatingByte(0, count: 48)
    // INET_DIAG_REQ_BYTECODE with one INET_DIAG_BC_S_COND: a jump past the end rejects a socket.
    out.writeMultipleIntegers(
      UInt16(4 + filterSize), UInt16(1), UInt8(7), UInt8(filterSize), UInt16(filterSize + 4),
      endianness: .host)
    // inet_diag_hostcond.
    out.writeMultipleIntegers(
      family, prefixLength, UInt16(0), Int32(address.port ?? 0), endianness: .host)
    return Array(out.readableBytesView) + host
  }
}
