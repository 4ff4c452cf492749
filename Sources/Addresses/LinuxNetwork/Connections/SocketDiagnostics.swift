import Glibc
import NetworkTypes

/// Requests and replies of sock_diag(7) (linux/sock_diag.h, linux/inet_diag.h).
enum SocketDiagnostics {
  /// One TCP socket reported by the kernel, parsed from `struct inet_diag_msg`.
  struct SocketEntry: Equatable {
    let flow: Flow
    let family: UInt8
    /// `struct inet_diag_sockid`. Its cookie distinguishes the socket from a later one with the
    /// same ports.
    let identity: [UInt8]
    /// The user who created the socket. Nil if no process has it open: such a socket has no inode,
    /// and may be reported as root's.
    let user: UInt32?

    /// Parses a sock_diag reply. Returns nil if the reply is truncated or its two addresses belong
    /// to different families. An IPv4 connection on a dual-stack IPv6 socket is treated as IPv4.
    init?(_ reply: NetlinkReply) {
      let bytes = reply.payload
      let start = bytes.startIndex
      guard reply.type == SocketDiagnostics.byFamily, bytes.count >= 52,
        let localPort = ByteOrder.network(bytes, at: 4, as: UInt16.self),
        let remotePort = ByteOrder.network(bytes, at: 6, as: UInt16.self)
      else { return nil }
      family = bytes[start]
      identity = Array(bytes[(start + 4)..<(start + 52)])
      let inode = ByteOrder.host(bytes, at: 68, as: UInt32.self) ?? 0
      user = inode == 0 ? nil : ByteOrder.host(bytes, at: 64, as: UInt32.self)
      let local = SocketDiagnostics.address(bytes[(start + 8)..<(start + 24)], family)
      let remote = SocketDiagnostics.address(bytes[(start + 24)..<(start + 40)], family)
      guard let local, let remote, local.family == remote.family else { return nil }
      flow = Flow(local: local, localPort: localPort, remote: remote, remotePort: remotePort)
    }
  }

  private static let byFamily: UInt16 = 20  // SOCK_DIAG_BY_FAMILY
  private static let destroy: UInt16 = 21  // SOCK_DESTROY
  /// A bit mask of the TCP states to match (net/tcp_states.h). It excludes TIME_WAIT (6), CLOSE (7)
  /// and LISTEN (10), in which there is no peer to reset.
  static let connected: UInt32 = 0b1_1011_0011_1110
  /// Only SYN_SENT (2).
  static let connecting: UInt32 = 0b100

  /// Builds a request that lists the TCP connections of an address family, filtered by local port
  /// unless `port` is zero.
  static func list(family: Int32, port: UInt16, states: UInt32 = connected) -> NetlinkMessage {
    let wildcard = ByteOrder.network(port) + [UInt8](repeating: 0, count: 46)
    return NetlinkMessage(
      byFamily, .dump, header: request(UInt8(family), states: states, wildcard))
  }

  /// Builds a request for the socket at the local end of a connection within this host.
  static func find(_ flow: Flow) -> NetlinkMessage {
    let addresses = [flow.local, flow.remote].flatMap {
      $0.bytes + [UInt8](repeating: 0, count: 16 - $0.bytes.count)
    }
    // Interface 1 is the loopback interface, and also matches sockets that are bound to none. A
    // cookie of all ones is INET_DIAG_NOCOOKIE.
    let scope = ByteOrder.host(UInt32(1)) + ByteOrder.host(UInt64.max)
    let ports = ByteOrder.network(flow.localPort) + ByteOrder.network(flow.remotePort)
    let family = UInt8(flow.local.family == .v4 ? AF_INET : AF_INET6)
    return NetlinkMessage(
      byFamily, [], header: request(family, states: connected, ports + addresses + scope))
  }

  /// Builds a SOCK_DESTROY request that aborts one connection. The remote peer receives a TCP
  /// reset, and the local process that owns the socket gets ECONNABORTED.
  static func destroy(_ entry: SocketEntry) -> NetlinkMessage {
    NetlinkMessage(
      destroy, .acknowledge, header: request(entry.family, states: connected, entry.identity))
  }

  /// Builds a request that tests for SOCK_DESTROY support by aborting a connection that does not
  /// exist. A kernel that supports the operation returns ENOENT.
  static func destroySupportProbe() -> NetlinkMessage {
    let emptyID = [UInt8](repeating: 0, count: 48)
    return NetlinkMessage(
      destroy, .acknowledge, header: request(UInt8(AF_INET), states: connected, emptyID))
  }

  // struct inet_diag_req_v2: family, protocol, extensions, padding, u32 states, identity.
  private static func request(_ family: UInt8, states: UInt32, _ identity: [UInt8]) -> [UInt8] {
    [family, UInt8(IPPROTO_TCP), 0, 0] + ByteOrder.host(states) + identity
  }

  private static func address(_ field: ArraySlice<UInt8>, _ family: UInt8) -> IPAddress? {
    family == UInt8(AF_INET) ? IPAddress(bytes: field.prefix(4)) : unmapped(field)
  }

  /// Converts an IPv4-mapped IPv6 address (::ffff:a.b.c.d, RFC 4291 §2.5.5.2) to IPv4.
  static func unmapped(_ field: ArraySlice<UInt8>) -> IPAddress? {
    let mapped = [UInt8](repeating: 0, count: 10) + [0xff, 0xff]
    return IPAddress(bytes: field.starts(with: mapped) ? field.dropFirst(12) : field)
  }
}
