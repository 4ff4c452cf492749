import NetworkTypes

extension IPAddress {
  /// The address as part of an nftables name, which cannot contain colons.
  var hexadecimal: String { bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined() }

  /// The address and a port as a value of `endpointType`, which is padded to whole registers.
  func key(port: UInt16) -> [UInt8] { bytes + [UInt8(port >> 8), UInt8(port & 0xff), 0, 0] }
}

extension IPAddress.Family {
  static let both: [Self] = [.v4, .v6]

  /// NFPROTO_IPV4 or NFPROTO_IPV6.
  var netfilterNumber: UInt8 { self == .v4 ? 2 : 10 }

  /// `ipv4_addr` or `ipv6_addr`.
  var dataType: NFTablesBatch.DataType { (self == .v4 ? 7 : 8, byteCount) }

  /// The concatenation of an address and an `inet_service` (13).
  var endpointType: NFTablesBatch.DataType { (dataType.number << 6 | 13, byteCount + 4) }

  /// Reads the `endpointType` at the start of `key`.
  func endpoint(_ key: ArraySlice<UInt8>) -> PortForwardingRule.Target? {
    guard let port: UInt16 = ByteOrder.network(key, at: byteCount) else { return nil }
    return IPAddress(bytes: key.prefix(byteCount)).map { .init($0, port: port) }
  }

  /// Loads the source or destination as an `endpointType`, `after` bytes into the register.
  func loadEndpoint(ofSource: Bool, after: Int = 0) -> [NFTablesExpression] {
    let offset = (self == .v4 ? 12 : 8) + (ofSource ? 0 : byteCount)
    return [
      .load(.network, offset: offset, count: byteCount, after: after),
      .load(.transport, offset: ofSource ? 0 : 2, count: 2, after: after + byteCount),
    ]
  }

  /// The name of this family's variant of a set, such as `fenced4`.
  func set(_ name: String) -> String { name + String(rawValue) }

  /// Matches this family's packets in an inet table.
  var matchPacket: [NFTablesExpression] { [.load(.family), .compare(.equal, [netfilterNumber])] }

  var loadSource: [NFTablesExpression] {
    matchPacket + [.load(.network, offset: self == .v4 ? 12 : 8, count: byteCount)]
  }

  var loadDestination: [NFTablesExpression] { matchPacket + [destination] }

  /// Loads the destination of a packet whose family is already known.
  var destination: NFTablesExpression {
    .load(.network, offset: self == .v4 ? 16 : 24, count: byteCount)
  }
}
