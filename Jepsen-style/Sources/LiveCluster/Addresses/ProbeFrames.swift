internal import Glibc

/// Builds the Ethernet frames of an observer, deliberately without Quoin's own encoders.
struct ProbeFrames {
  static let ipv4: UInt16 = 0x0800
  static let arp: UInt16 = 0x0806
  static let ipv6: UInt16 = 0x86DD
  private static let broadcast = [UInt8](repeating: 0xFF, count: 6)

  private let mac: [UInt8]
  private let source: [UInt8]

  /// The sender's `address` must be of the same family as the targets.
  init(mac: String, address: String) {
    (self.mac, source) = (Self.bytes(ofMAC: mac), Self.bytes(of: address))
  }

  static func bytes(of address: String) -> [UInt8] {
    let isIPv6 = address.utf8.contains(UInt8(ascii: ":"))
    var bytes = [UInt8](repeating: 0, count: isIPv6 ? 16 : 4)
    inet_pton(isIPv6 ? AF_INET6 : AF_INET, address, &bytes)
    return bytes
  }

  /// An echo request in an Ethernet broadcast. The payload's length must be even.
  func ping(_ target: String, payload: [UInt8]) -> [UInt8] {
    let echo = Self.withChecksum([8, 0, 0, 0, 0, 0, 0, 0] + payload, at: 2)
    return frame(to: Self.broadcast, Self.ipv4, [packet(to: target, IPPROTO_ICMP, echo)])
  }

  func arpRequest(_ target: String) -> [UInt8] {
    frame(
      to: Self.broadcast, Self.arp,
      [[0, 1, 8, 0, 6, 4, 0, 1], mac, source, [0, 0, 0, 0, 0, 0], Self.bytes(of: target)])
  }

  /// A solicitation to all nodes (RFC 4861, 4.3).
  func neighborSolicitation(_ target: String) -> [UInt8] {
    let addresses = source + Self.bytes(of: "ff02::1")
    let pseudoHeader = addresses + [0, 0, 0, 32, 0, 0, 0, 58]
    let parts = [pseudoHeader, [135, 0, 0, 0, 0, 0, 0, 0], Self.bytes(of: target), [1, 1], mac]
    let message = Self.withChecksum(Array(parts.joined()), at: pseudoHeader.count + 2)
    return frame(
      to: [0x33, 0x33, 0, 0, 0, 1], Self.ipv6,
      [[0x60, 0, 0, 0, 0, 32, 58, 255], addresses, Array(message[pseudoHeader.count...])])
  }

  /// An empty UDP datagram for each MAC address, because a host forwards no Ethernet broadcast.
  func datagrams(to target: String, port: UInt16, from sourcePort: UInt16, via hosts: [[UInt8]])
    -> [[UInt8]]
  {
    let header = [sourcePort, port, 8, 0].flatMap(Self.bigEndian)
    guard source.count == 4 else {
      let addresses = source + Self.bytes(of: target)
      let summed = Self.withChecksum(addresses + [0, 0, 0, 8, 0, 0, 0, 17] + header, at: 46)
      let parts = [[0x60, 0, 0, 0, 0, 8, 17, 64], addresses, Array(summed.suffix(8))]
      return hosts.map { frame(to: $0, Self.ipv6, parts) }
    }
    let datagram = packet(to: target, IPPROTO_UDP, header)
    return hosts.map { frame(to: $0, Self.ipv4, [datagram]) }
  }

  private func frame(to destination: [UInt8], _ type: UInt16, _ parts: [[UInt8]]) -> [UInt8] {
    parts.reduce(destination + mac + Self.bigEndian(type), +)
  }

  private func packet(to target: String, _ transport: Int, _ payload: [UInt8]) -> [UInt8] {
    let length = UInt8(20 + payload.count)
    let header: [UInt8] = [0x45, 0, 0, length, 0, 0, 0, 0, 64, UInt8(transport), 0, 0]
    return Self.withChecksum(header + source + Self.bytes(of: target), at: 10) + payload
  }

  static func bytes(ofMAC text: String) -> [UInt8] {
    text.split(separator: ":").compactMap { UInt8($0, radix: 16) }
  }

  private static func bigEndian(_ value: UInt16) -> [UInt8] {
    [UInt8(value >> 8), UInt8(value & 0xFF)]
  }

  /// Inserts the Internet checksum (RFC 1071) at `offset`.
  private static func withChecksum(_ bytes: [UInt8], at offset: Int) -> [UInt8] {
    var sum = stride(from: 0, to: bytes.count, by: 2).reduce(0) {
      $0 + Int(bytes[$1]) << 8 + Int(bytes[$1 + 1])
    }
    while sum > 0xFFFF { sum = sum >> 16 + sum & 0xFFFF }
    var bytes = bytes
    (bytes[offset], bytes[offset + 1]) = (~UInt8(sum >> 8), ~UInt8(sum & 0xFF))
    return bytes
  }
}
