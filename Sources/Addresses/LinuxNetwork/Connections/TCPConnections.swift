import Glibc
package import NetworkTypes

/// Lists and resets the TCP connections of a local address (sock_diag(7)). Listening sockets are
/// excluded.
package enum TCPConnections {
  /// Up to `Limits.maxFlows` connections of `address`, optionally filtered by local port.
  package static func flows(
    to address: IPAddress, port: UInt16? = nil
  ) throws(NetworkError) -> [Flow] {
    let socket = try NetlinkSocket(.socketDiagnostics)
    return try entries(of: [address], port: port, by: socket).prefix(Limits.maxFlows).map(\.flow)
  }

  /// The user whose socket is the remote end of `flow`. Nil if that end is closed, or is not in
  /// this network namespace.
  package static func remoteUser(of flow: Flow) throws(NetworkError) -> UInt32? {
    guard let local = SocketDiagnostics.unmapped(flow.remote.bytes[...]),
      let remote = SocketDiagnostics.unmapped(flow.local.bytes[...]), local.family == remote.family
    else { return nil }
    let wanted = Flow(
      local: local, localPort: flow.remotePort, remote: remote, remotePort: flow.localPort)
    do {
      let reply = try NetlinkSocket(.socketDiagnostics)
        .get(SocketDiagnostics.find(wanted), "look up a socket's user")
      // If the connection is gone, the kernel returns any socket that listens on its port.
      return SocketDiagnostics.SocketEntry(reply).flatMap { $0.flow == wanted ? $0.user : nil }
    } catch .refused(_, ENOENT) {
      return nil
    }
  }

  /// Resets the addresses' TCP connections and returns their count. Clients receive the RST only
  /// if the fence is not blocking the address. Throws `unsupported` if the kernel was
  /// built without INET_DIAG_DESTROY; only the process that owns the sockets can then close them.
  @discardableResult
  package static func reset(to addresses: Set<IPAddress>) throws(NetworkError) -> Int {
    let socket = try NetlinkSocket(.socketDiagnostics)
    var count = 0
    for entry in try entries(of: addresses, port: nil, by: socket) {
      do {
        try socket.request([SocketDiagnostics.destroy(entry)], "reset a connection")
        count += 1
      } catch .refused(_, ENOENT), .refused(_, ESTALE) {
        // The connection is already closed.
      }
    }
    return count
  }

  /// Makes even idle clients notice a failover, by sending an unsolicited ACK (a "tickle ACK") on
  /// each connection of the address's previous holder. The client responds, and this host answers
  /// with a reset because it does not know the connection. Requires CAP_NET_RAW, and the
  /// fence must be letting traffic pass. Unreachable clients are skipped.
  package static func tickle(_ flows: [Flow]) throws(NetworkError) {
    for family in [IPAddress.Family.v4, .v6] {
      let flows = flows.filter { $0.local.family == family }
      if !flows.isEmpty { try tickle(flows, family) }
    }
  }

  /// Makes this host's sockets that are connecting to one of the addresses repeat their SYN.
  package static func tickleLocalClients(of addresses: Set<IPAddress>) throws(NetworkError) {
    let socket = try NetlinkSocket(.socketDiagnostics)
    let clients = try list(for: addresses, states: SocketDiagnostics.connecting, by: socket)
      .map(\.flow).filter { addresses.contains($0.remote) }
    try tickle(
      clients.prefix(Limits.tickledLocalClients).map {
        Flow(local: $0.remote, localPort: $0.remotePort, remote: $0.local, remotePort: $0.localPort)
      })
  }

  private static func tickle(_ flows: [Flow], _ family: IPAddress.Family) throws(NetworkError) {
    // With IPPROTO_RAW, the caller supplies the IP header as part of each packet (raw(7)).
    let descriptor = socket(
      Int32(RTNetlinkMessages.code(of: family)),
      Int32(SOCK_RAW.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue),
      Int32(IPPROTO_RAW))
    guard descriptor >= 0 else { throw .system("open a raw socket", errno) }
    defer { close(descriptor) }
    for flow in flows {
      let packet = TickleACKPacket.bytes(to: flow)
      _ = withSocketAddress(socketAddress(of: flow.remote)) { destination, length in
        packet.withUnsafeBytes {
          sendto(descriptor, $0.baseAddress, $0.count, 0, destination, length)
        }
      }
    }
  }

  // Encodes a `sockaddr_in` or `sockaddr_in6` for a raw socket. The port is zero, because the
  // packet's own TCP header carries the destination port.
  private static func socketAddress(of address: IPAddress) -> [UInt8] {
    let family = ByteOrder.host(UInt16(RTNetlinkMessages.code(of: address.family)))
    switch address.family {
    case .v4: return family + [0, 0] + address.bytes + [UInt8](repeating: 0, count: 8)
    case .v6: return family + [UInt8](repeating: 0, count: 6) + address.bytes + [0, 0, 0, 0]
    }
  }

  private static func entries(
    of addresses: Set<IPAddress>, port: UInt16?, by socket: NetlinkSocket
  ) throws(NetworkError) -> [SocketDiagnostics.SocketEntry] {
    try list(for: addresses, port: port ?? 0, states: SocketDiagnostics.connected, by: socket)
      .filter { addresses.contains($0.flow.local) }
  }

  /// Lists the sockets of the addresses' families.
  private static func list(
    for addresses: Set<IPAddress>, port: UInt16 = 0, states: UInt32, by socket: NetlinkSocket
  ) throws(NetworkError) -> [SocketDiagnostics.SocketEntry] {
    // For an IPv4 address, query IPv6 sockets too: the kernel lists the IPv4 connections of a
    // dual-stack listener (::) under AF_INET6.
    let families = addresses.contains { $0.family == .v4 } ? [AF_INET, AF_INET6] : [AF_INET6]
    var entries: [SocketDiagnostics.SocketEntry] = []
    for family in families {
      let list = SocketDiagnostics.list(family: family, port: port, states: states)
      entries += try socket.dump(list, "list connections").compactMap(
        SocketDiagnostics.SocketEntry.init)
    }
    return entries
  }
}
