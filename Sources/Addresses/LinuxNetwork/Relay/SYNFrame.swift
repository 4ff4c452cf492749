package import NetworkTypes

/// An Ethernet frame that opens a TCP connection (RFC 9293 §3.1, RFC 791, RFC 8200).
package struct SYNFrame: Equatable {
  static let tcp: UInt8 = 6
  /// Of the flags FIN, SYN, RST and ACK, only SYN is set.
  static let flags: (mask: UInt8, value: UInt8) = (0x17, 0x02)
  static let flagsOffset = 13
  static let ethernetBytes = 14

  package let flow: Flow
  package let sender: HardwareAddress
  /// The IP packet to relay, which differs from the received one in three ways:
  /// - Its hop limit is one less, so that it cannot circle between hosts.
  /// - It has no data (TCP Fast Open), so that no request can reach two holders.
  /// - Its checksums are computed, which a sender on a virtual link leaves to the hardware.
  package let packet: [UInt8]

  /// Nil for other frames, fragments, packets with IP options or extension headers, and those on
  /// their last hop. The frame may be cut off after the TCP header.
  init?(_ frame: [UInt8]) {
    let etherType: UInt16? = ByteOrder.network(frame[...], at: 12)
    guard let family = IPAddress.Family.both.first(where: { $0.etherType == etherType }),
      let sender = HardwareAddress(bytes: frame[6..<12])
    else { return nil }
    let received = Array(frame[Self.ethernetBytes...])
    let start = family.headerBytes
    guard received.count >= start + 20 else { return nil }
    let length = Int(received[start + 12] >> 4) * 4
    guard length >= 20, received.count >= start + length,
      received[start + Self.flagsOffset] & Self.flags.mask == Self.flags.value,
      let header = Self.relayedHeader(Array(received[..<start]), family, segmentBytes: length),
      let local = IPAddress(bytes: header.suffix(family.byteCount)),
      let remote = IPAddress(bytes: header.dropLast(family.byteCount).suffix(family.byteCount)),
      local.family == family, remote.family == family,
      let remotePort: UInt16 = ByteOrder.network(received[...], at: start),
      let localPort: UInt16 = ByteOrder.network(received[...], at: start + 2)
    else { return nil }
    var segment = Array(received[start..<start + length])
    segment.replaceSubrange(16..<18, with: [0, 0])
    let sum = InternetChecksum.ofSegment(
      segment, protocolNumber: Self.tcp, source: remote.bytes, destination: local.bytes)
    segment.replaceSubrange(16..<18, with: ByteOrder.network(sum))
    flow = Flow(local: local, localPort: localPort, remote: remote, remotePort: remotePort)
    (self.sender, packet) = (sender, header + segment)
  }

  private static func relayedHeader(
    _ received: [UInt8], _ family: IPAddress.Family, segmentBytes: Int
  ) -> [UInt8]? {
    var header = received
    let (lengthOffset, hopsOffset) = family == .v4 ? (2, 8) : (4, 7)
    let length = UInt16(segmentBytes + (family == .v4 ? header.count : 0))
    guard header[family.protocolOffset] == tcp, header[hopsOffset] > 1,
      let stated: UInt16 = ByteOrder.network(header[...], at: lengthOffset), stated >= length
    else { return nil }
    header[hopsOffset] -= 1
    header.replaceSubrange(lengthOffset..<lengthOffset + 2, with: ByteOrder.network(length))
    guard family == .v4 else { return header[0] >> 4 == 6 ? header : nil }
    let isFragment = header[6] & 0x3f != 0 || header[7] != 0
    guard header[0] == 0x45, !isFragment, InternetChecksum.of(received) == 0 else { return nil }
    header.replaceSubrange(10..<12, with: [0, 0])
    header.replaceSubrange(10..<12, with: ByteOrder.network(InternetChecksum.of(header)))
    return header
  }
}
