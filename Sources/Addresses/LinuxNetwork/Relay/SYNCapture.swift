package import NetworkTypes

/// Copies incoming SYNs with packet sockets, and sends IP packets to a given neighbor.
///
/// A socket that is bound to an Ethernet type receives a frame where IP does: once, untagged, and
/// from the VLAN, bond or bridge interface. Its filter then runs for every packet of the host, so
/// such sockets exist only during a handover.
package final class SYNCapture {
  private let sender: PacketSocket
  private var receivers: [IPAddress.Family: PacketSocket] = [:]

  package init() throws(NetworkError) { sender = try PacketSocket(.v4) }

  package func capture(_ addresses: [IPAddress]) throws(NetworkError) {
    for family in IPAddress.Family.both {
      let wanted = addresses.filter { $0.family == family }
      guard !wanted.isEmpty else {
        receivers[family] = nil
        continue
      }
      if receivers[family] == nil {
        receivers[family] = try PacketSocket(family, etherType: family.etherType)
        receivers[family]?.reserve(Limits.synBufferBytes)
      }
      try receivers[family]?.listen(PacketFilter(synsTo: wanted, family: family), on: 0)
    }
  }

  package func read() throws(NetworkError)
    -> (frames: [(syn: SYNFrame?, interface: Int32)], hasMore: Bool)
  {
    var frames: [(syn: SYNFrame?, interface: Int32)] = []
    for socket in receivers.values { frames += try socket.receive().map { (SYNFrame($0), $1) } }
    return (frames, frames.count >= Limits.maxFramesPerRead)
  }

  /// - Parameter interface: supplies the source MAC address. The client's own would make switches
  ///   send the client's traffic to this host.
  package func send(
    _ packet: [UInt8], of flow: Flow, to neighbor: HardwareAddress,
    from interface: (index: Int32, hardware: HardwareAddress)
  ) throws(NetworkError) {
    let etherType = ByteOrder.network(flow.local.family.etherType)
    try sender.send(
      neighbor.bytes + interface.hardware.bytes + etherType + packet, on: interface.index,
      "relay a connection request")
  }

  /// Unlike `TCPConnections.tickle`, this leaves no connection tracking entry, which would make the
  /// repeated SYN invalid.
  package func tickle(
    _ flow: Flow, via neighbor: HardwareAddress,
    from interface: (index: Int32, hardware: HardwareAddress)
  ) throws(NetworkError) {
    try send(TickleACKPacket.bytes(to: flow), of: flow, to: neighbor, from: interface)
  }
}
