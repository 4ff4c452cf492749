import NetworkTypes

extension IPAddress.Family {
  var etherType: UInt16 { self == .v4 ? 0x0800 : 0x86dd }
  /// The size of an IP header without options. It ends with the source and the destination.
  var headerBytes: Int { self == .v4 ? 20 : 40 }
  /// The offset of the field that names the transport protocol.
  var protocolOffset: Int { self == .v4 ? 9 : 6 }
}
