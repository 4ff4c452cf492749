/// An HTTP method (RFC 9110, section 9). Methods that no route uses map to `other`.
enum RequestMethod: Hashable {
  case get, head, put, post, delete, options
  case other

  /// Parses a method name, which is case-sensitive.
  init(_ token: Span<UInt8>) {
    switch token.count {
    case 3 where token.isExactly("GET"): self = .get
    case 3 where token.isExactly("PUT"): self = .put
    case 4 where token.isExactly("POST"): self = .post
    case 4 where token.isExactly("HEAD"): self = .head
    case 6 where token.isExactly("DELETE"): self = .delete
    case 7 where token.isExactly("OPTIONS"): self = .options
    default: self = .other
    }
  }

  /// The method token, or a placeholder for `other`.
  var name: String {
    switch self {
    case .get: "GET"
    case .head: "HEAD"
    case .put: "PUT"
    case .post: "POST"
    case .delete: "DELETE"
    case .options: "OPTIONS"
    case .other: "this method"
    }
  }
}
