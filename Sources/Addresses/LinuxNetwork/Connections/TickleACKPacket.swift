import NetworkTypes

/// Builds a tickle ACK: an empty TCP ACK from the virtual IP to a client, including the IP header
/// (RFC 9293 §3.1, RFC 791, RFC 8200).
///
/// The sequence number is deliberately wrong, so the client replies with an ACK that carries the
/// correct numbers (RFC 9293 §3.10.7.4). This host has no such connection and responds with a valid
/// RST (§3.10.7.1).
enum TickleACKPacket {
  private static let protocolNumber: UInt8 = 6
  private static let hops: UInt8 = 64
  private static let acknowledge: UInt8 = 0x10

  static func bytes(to flow: Flow) -> [UInt8] {
    let segment = segment(to: flow)
    switch flow.local.family {
    case .v4:
      var header: [UInt8] = [0x45, 0] + ByteOrder.network(UInt16(20 + segment.count))
      // The IPv4 identification field is 0, and the Don't Fragment flag is set.
      header += [0, 0, 0x40, 0, hops, protocolNumber, 0, 0]
      header += flow.local.bytes + flow.remote.bytes
      header.replaceSubrange(10..<12, with: ByteOrder.network(InternetChecksum.of(header)))
      return header + segment
    case .v6:
      return [0x60, 0, 0, 0] + ByteOrder.network(UInt16(segment.count)) + [protocolNumber, hops]
        + flow.local.bytes + flow.remote.bytes + segment
    }
  }

  private static func segment(to flow: Flow) -> [UInt8] {
    var segment = ByteOrder.network(flow.localPort) + ByteOrder.network(flow.remotePort)
    // Append the rest of the TCP header: sequence and acknowledgement numbers of 0, a header length
    // of five 32-bit words, the ACK flag, a window of 1, and a zeroed checksum and urgent pointer.
    segment += [UInt8](repeating: 0, count: 8) + [0x50, acknowledge, 0, 1, 0, 0, 0, 0]
    let sum = InternetChecksum.ofSegment(
      segment, protocolNumber: protocolNumber, source: flow.local.bytes,
      destination: flow.remote.bytes)
    segment.replaceSubrange(16..<18, with: ByteOrder.network(sum))
    return segment
  }
}
