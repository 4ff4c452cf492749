internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices

/// A request line's target (RFC 9112, section 3.2), split but not decoded.
struct RequestTarget {
  /// Begins with `/`, or is the `*` of OPTIONS.
  let path: Bytes
  let query: Bytes
  /// The authority of an absolute-form target, as sent to proxies. It overrides the Host header.
  let authority: URIAuthority?

  init(_ uri: Bytes) throws(ClientError) {
    guard uri.allSatisfy({ $0 > 0x20 && $0 < 0x7f }) else {
      throw .badRequest("percent-encode every byte of the path that is not printable ASCII")
    }
    var text = uri
    if let start = Self.authorityStart(of: uri) {
      let end = uri[start...].firstIndex { $0 == UInt8(ascii: "/") || $0 == UInt8(ascii: "?") }
      authority = URIAuthority(uri[start..<(end ?? uri.endIndex)].span)
      text = uri[(end ?? uri.endIndex)...]
      // A URL without a path refers to the root.
      if text.first != UInt8(ascii: "/") { text = [UInt8(ascii: "/")] + text }
    } else {
      authority = nil
    }
    guard text.first == UInt8(ascii: "/") || text.elementsEqual("*".utf8) else {
      throw .badRequest("the request target must begin with a slash")
    }
    let end = text.firstIndex(of: UInt8(ascii: "?"))
    path = text[..<(end ?? text.endIndex)]
    query = end.map { text[$0...].dropFirst() } ?? []
  }

  /// Returns the index after `http://` or `https://`, or nil if there is no such prefix.
  private static func authorityStart(of uri: Bytes) -> Int? {
    guard uri.first != UInt8(ascii: "/"), let colon = uri.firstIndex(of: UInt8(ascii: ":")),
      uri[colon...].starts(with: "://".utf8)
    else { return nil }
    let scheme = uri[..<colon]
    return scheme.span.equalsIgnoringCase("http") || scheme.span.equalsIgnoringCase("https")
      ? colon + 3 : nil
  }
}
