internal import BinaryCodec

/// A request line and its parsed header fields (RFC 9112, sections 3 and 5).
struct RequestHead {
  enum Version {
    case http10
    /// HTTP/1.1 or any later minor version (RFC 9110, section 2.5).
    case http11
  }

  let method: RequestMethod
  /// The raw request target: non-empty, and not yet split or decoded.
  let target: Bytes
  let version: Version
  var fields = RequestHeaders()

  init(method: RequestMethod, target: Bytes, fields: RequestHeaders) {
    (self.method, self.target, version, self.fields) = (method, target, .http11, fields)
  }

  /// Whether the connection stays open after the response (RFC 9112, section 9.3).
  var isKeepAlive: Bool {
    switch version {
    case .http11: !fields.wantsClose
    case .http10: fields.wantsKeepAlive && !fields.wantsClose
    }
  }
}
