internal import ClientProtocol
internal import ClientServices

/// An error response that the HTTP server produces before a request reaches the node.
struct HTTPRejection: Error {
  let error: ClientError
  let status: Int
  /// The value of the `Allow` header in a 405 response.
  let allow: String?
  var location: String?
  /// If set, the document also has the fields that clients of etcd's version 2 API show.
  private(set) var etcdVersion2Code: UInt64?

  init(_ error: ClientError, status: Int? = nil, allow: String? = nil) {
    self.error = error
    self.status = status ?? HTTPStatusMapping.status(of: error.code)
    self.allow = allow
  }
}

extension HTTPRejection {
  static let tooManyDownloads = HTTPRejection(
    .overloaded("too many snapshot downloads on this node; retry later"))
  static let tooManyResponseBytes = HTTPRejection(
    .overloaded("too many response bytes are buffered on this node; try again later"))

  /// The status is 400, because version 2 clients take 404 for a missing key, and hide the message
  /// of a 5xx. Code 209, "invalid field", is one that they do not retry.
  static var etcdVersion2: HTTPRejection {
    var rejection = HTTPRejection(
      .badRequest("Quoin does not serve etcd's version 2 API; set the client to use version 3"))
    rejection.etcdVersion2Code = 209
    return rejection
  }

  static func headTooLarge(_ limits: Limits) -> HTTPRejection {
    HTTPRejection(
      .exceeds("header_field_bytes, header_bytes or header_count", limits.headerBytes), status: 431)
  }

  static func slow(_ part: String) -> HTTPRejection {
    HTTPRejection(
      ClientError(.timeout, "\(part) took too long", outcome: .notApplied, retryable: true),
      status: 408)
  }

  static let noSuchSnapshot = HTTPRejection(
    ClientError(
      .notFound, "this node does not have that snapshot; create a new one with POST /v1/snapshot",
      outcome: .notApplied, retryable: false))
}

extension ClientError {
  /// - Parameter limit: The limit's name in `/v1/cluster/limits`.
  static func exceeds(_ limit: String, _ maximum: Int) -> ClientError {
    ClientError(
      .tooLarge, "the request exceeds \(limit), which is \(maximum)", outcome: .notApplied,
      retryable: false)
  }

  /// The error for an unsupported header that cannot be ignored, because the client relies on its
  /// effect.
  static func unsupported(_ header: String) -> ClientError {
    badRequest("\(header) is not supported by this version; the request had no effect")
  }

  static func forbidden(_ message: String) -> ClientError {
    ClientError(.permissionDenied, message, outcome: .notApplied, retryable: false)
  }

  static func overloaded(_ message: String) -> ClientError {
    ClientError(.overloaded, message, outcome: .notApplied, retryable: true)
  }
}

extension ClientError {
  /// - Parameter suggestion: A similar path that exists.
  static func noSuchRoute(_ suggestion: String?) -> ClientError {
    let hint = suggestion.map { "did you mean \($0)?" } ?? "GET / lists all routes"
    return ClientError(
      .notFound, "there is no such path; \(hint)", outcome: .notApplied, retryable: false,
      cause: .unknownRoute)
  }

  static func noSuchMethod(_ method: String, _ allow: String) -> ClientError {
    ClientError(
      .methodNotAllowed, "\(method) is not allowed on this path; use \(allow)",
      outcome: .notApplied,
      retryable: false)
  }
}
