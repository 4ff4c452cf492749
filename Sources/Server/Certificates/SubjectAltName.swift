internal import Glibc
internal import SwiftASN1
internal import X509

/// A DNS name or IP address in a certificate.
struct SubjectAltName {
  let generalName: GeneralName

  /// Nil for an invalid name or a wildcard listen address.
  init?(_ text: String) {
    var (ipv4, ipv6) = (in_addr(), in6_addr())
    if inet_pton(AF_INET, text, &ipv4) == 1 {
      guard ipv4.s_addr != 0 else { return nil }
      generalName = .ipAddress(Self.octets(of: ipv4))
    } else if inet_pton(AF_INET6, text, &ipv6) == 1 {
      let octets = Self.octets(of: ipv6)
      guard octets.bytes.contains(where: { $0 != 0 }) else { return nil }
      generalName = .ipAddress(octets)
    } else {
      let isName = text.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7f && $0 != UInt8(ascii: "/") }
      guard !text.isEmpty, text.utf8.count <= 253, isName, !text.contains(":") else { return nil }
      generalName = .dnsName(text)
    }
  }

  /// Nil unless the name is a DNS name or an IP address.
  static func text(of name: GeneralName) -> String? {
    if case .dnsName(let text) = name { return text }
    guard case .ipAddress(let octets) = name, [4, 16].contains(octets.bytes.count) else {
      return nil
    }
    var buffer = [CChar](repeating: 0, count: Int(INET6_ADDRSTRLEN))
    let family = octets.bytes.count == 4 ? AF_INET : AF_INET6
    inet_ntop(family, Array(octets.bytes), &buffer, socklen_t(buffer.count))
    return String(decoding: buffer.prefix { $0 != 0 }.map(UInt8.init), as: UTF8.self)
  }

  private static func octets<Address>(of address: Address) -> ASN1OctetString {
    withUnsafeBytes(of: address) { ASN1OctetString(contentBytes: ArraySlice($0)) }
  }
}
