internal import BinaryCodec
internal import ClientConnections

extension RequestHead {
  /// Fields that describe an HTTP/1 connection (RFC 9113, section 8.2.2).
  private static let connectionFields: Set = [
    "connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade",
  ]

  /// Validates an HTTP/2 request as RFC 9113, sections 8.2 and 8.3, require.
  init(_ list: HTTP2Fields, _ limits: Limits) throws(FramingError) {
    var (pseudo, fields, count) = ([String: Bytes](), RequestHeaders(), 0)
    for (bytes, value) in list.all {
      let name = String(decoding: bytes, as: UTF8.self)
      let isTrimmed = [value.first, value.last].allSatisfy { $0 != 0x20 && $0 != 0x09 }
      guard isTrimmed, value.allSatisfy(\.isFieldByte) else { throw .malformed("a field's value") }
      if [":method", ":scheme", ":authority", ":path"].contains(name) {
        guard count == 0, pseudo.updateValue(value, forKey: name) == nil else {
          throw .malformed("a pseudo-header is repeated, or follows a field")
        }
        if name == ":authority" { try fields.parseField(Array("host".utf8).span, value.span) }
        continue
      }
      guard !bytes.isEmpty, bytes.allSatisfy({ $0.isTokenByte && !(0x41...0x5a ~= $0) }),
        !Self.connectionFields.contains(name), name != "te" || value.span.isExactly("trailers")
      else { throw .malformed("a field's name") }
      // Browsers send each cookie as a field of its own.
      count = name == "cookie" ? max(count, 1) : count + 1
      if name == "host", let authority = pseudo[":authority"] {
        guard URIAuthority(value.span) == URIAuthority(authority.span) else {
          throw .malformed("Host differs from :authority")
        }
      } else {
        try fields.parseField(bytes.span, value.span)
      }
    }
    guard let method = pseudo[":method"], !method.isEmpty, method.allSatisfy(\.isTokenByte),
      pseudo[":scheme"]?.isEmpty == false, let path = pseudo[":path"], !path.contains(0x20),
      path.first == UInt8(ascii: "/") || (path == [0x2a] && method.span.isExactly("OPTIONS"))
    else { throw .malformed("a pseudo-header is missing or invalid") }
    guard count <= limits.headerCount, path.count <= limits.headerFieldBytes else {
      throw .headTooLarge
    }
    self.init(method: RequestMethod(method.span), target: Array(path)[...], fields: fields)
  }
}
