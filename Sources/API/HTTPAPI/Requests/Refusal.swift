internal import ClientProtocol
internal import ClientServices

/// A request that is answered with an error before the node sees it.
struct Refusal: Error {
  let error: ClientError
  let status: Int
  /// The methods that the path has, for 405.
  let allow: String?

  init(_ error: ClientError, status: Int? = nil, allow: String? = nil) {
    self.error = error
    self.status = status ?? ErrorMapping.status(of: error.code)
    self.allow = allow
  }
}

extension Refusal {
  static let tooManyDownloads = Refusal(
    .overloaded("too many snapshot downloads on this node; retry later"))
  static let noSuchSnapshot = Refusal(
    ClientError(
      .notFound, "this node does not have that snapshot; create a new one with POST /v1/snapshot",
      outcome: .notApplied, retryable: false))
}

extension ClientError {
  /// - Parameter limit: as `/v1/cluster/limits` names it.
  static func exceeds(_ limit: String, _ most: Int) -> ClientError {
    ClientError(
      .tooLarge, "the request exceeds \(limit), which is \(most)", outcome: .notApplied,
      retryable: false)
  }

  /// A header that promises something: to ignore it would break the promise.
  static func unsupported(_ header: String) -> ClientError {
    badRequest("\(header) is not supported by this version; the request had no effect")
  }

  static func overloaded(_ message: String) -> ClientError {
    ClientError(.overloaded, message, outcome: .notApplied, retryable: true)
  }
}

extension ClientError {
  /// - Parameter meant: a path that there is.
  static func noSuchRoute(_ meant: String?) -> ClientError {
    let hint = meant.map { "did you mean \($0)?" } ?? "GET / lists all routes"
    return ClientError(
      .notFound, "there is no such path; \(hint)", outcome: .notApplied, retryable: false)
  }

  static func noSuchMethod(_ method: String, _ allow: String) -> ClientError {
    ClientError(
      .methodNotAllowed, "\(method) is not allowed on this path; use \(allow)",
      outcome: .notApplied,
      retryable: false)
  }
}
