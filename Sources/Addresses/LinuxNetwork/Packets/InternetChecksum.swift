/// The ones' complement checksum used by IPv4, TCP and ICMPv6 (RFC 1071).
enum InternetChecksum {
  /// Computes the checksum of `bytes`. To fill in a packet's checksum, pass the packet with that
  /// field zeroed. To verify a packet, pass it unchanged: the result is zero if it is valid.
  static func of(_ bytes: [UInt8]) -> UInt16 {
    var sum: UInt64 = 0
    for start in stride(from: 0, to: bytes.count, by: 2) {
      let low = start + 1 < bytes.count ? bytes[start + 1] : 0
      sum += UInt64(bytes[start]) << 8 | UInt64(low)
    }
    while sum >> 16 != 0 { sum = (sum & 0xffff) + (sum >> 16) }
    return ~UInt16(sum)
  }

  /// Computes the checksum of a TCP segment or ICMPv6 message, including the pseudo header. The
  /// same code serves IPv4 (RFC 9293 §3.1) and IPv6 (RFC 8200 §8.1), because the different zero
  /// padding of their pseudo headers does not change the sum.
  static func ofSegment(
    _ segment: [UInt8], protocolNumber: UInt8, source: [UInt8], destination: [UInt8]
  ) -> UInt16 {
    of(
      source + destination + ByteOrder.network(UInt32(segment.count)) + [0, 0, 0, protocolNumber]
        + segment)
  }
}
