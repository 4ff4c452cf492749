import NetworkTypes

extension IPAddress {
  /// The address as part of an nftables name, which cannot contain colons.
  var hexadecimal: String { bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined() }
}

extension IPAddress.Family {
  static let both: [Self] = [.v4, .v6]

  /// NFPROTO_IPV4 or NFPROTO_IPV6.
  var netfilterNumber: UInt8 { self == .v4 ? 2 : 10 }

  /// `ipv4_addr` or `ipv6_addr`.
  var dataType: NFTablesBatch.DataType { (self == .v4 ? 7 : 8, byteCount) }

  /// The name of this family's variant of a set, such as `fenced4`.
  func set(_ name: String) -> String { name + String(rawValue) }

  /// Matches this family's packets in an inet table.
  var matchPacket: [NFTablesExpression] { [.load(.family), .compare(.equal, [netfilterNumber])] }

  var loadSource: [NFTablesExpression] {
    matchPacket + [.load(.network, offset: self == .v4 ? 12 : 8, count: byteCount)]
  }

  var loadDestination: [NFTablesExpression] {
    matchPacket + [.load(.network, offset: self == .v4 ? 16 : 24, count: byteCount)]
  }
}
