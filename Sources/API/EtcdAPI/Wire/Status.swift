/// How a call ended. Clients tell errors by their whole text.
struct Status: Error, Hashable {
  /// gRPC's numbers.
  enum Code: UInt8, Hashable {
    case ok = 0
    case cancelled = 1
    case unknown = 2
    case invalidArgument = 3
    case deadlineExceeded = 4
    case notFound = 5
    case permissionDenied = 7
    case resourceExhausted = 8
    case failedPrecondition = 9
    case aborted = 10
    case outOfRange = 11
    case unimplemented = 12
    case internalError = 13
    case unavailable = 14
    case unauthenticated = 16

    /// As grpc-go spells it.
    var name: String {
      switch self {
      case .ok: "OK"
      case .cancelled: "Canceled"
      case .internalError: "Internal"
      case _: "\(self)".prefix(1).uppercased() + "\(self)".dropFirst()
      }
    }
  }

  let code: Code
  let message: String

  init(_ code: Code, _ message: String) {
    self.code = code
    self.message = message
  }

  /// As the reason for which a watch is cancelled. etcd puts the text of Go's error there, and
  /// clients compare it.
  var cancelReason: String { "rpc error: code = \(code.name) desc = \(message)" }

  static let ok = Status(.ok, "")

  /// An error of etcd's own.
  static func etcd(_ code: Code, _ text: String) -> Status { Status(code, "etcdserver: \(text)") }

  static func malformed(_ what: String) -> Status {
    Status(.invalidArgument, "grpc: error unmarshalling request: \(what)")
  }
}
