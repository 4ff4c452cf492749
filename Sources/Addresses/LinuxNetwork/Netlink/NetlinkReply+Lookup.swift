/// Access to the first attribute of a type.
extension [NetlinkReply.Attribute] {
  subscript(payload type: UInt16) -> ArraySlice<UInt8>? { first { $0.type == type }?.payload }

  subscript(text type: UInt16) -> String? {
    self[payload: type].map { String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self) }
  }

  /// A number in network byte order, as netfilter sends it.
  subscript(number type: UInt16) -> UInt32? {
    self[payload: type].flatMap { ByteOrder.network($0, at: 0) }
  }

  subscript(nested type: UInt16) -> Self { NetlinkReply.attributes(in: self[payload: type] ?? []) }
}
