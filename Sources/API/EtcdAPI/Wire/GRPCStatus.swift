/// The final status of a call. etcd clients identify errors by their exact message.
struct GRPCStatus: Error, Hashable {
  /// The standard gRPC status codes.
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

    /// The code's name as spelled by grpc-go.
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

  /// The status as a watch's `cancel_reason`. etcd puts the Go error string there, and clients
  /// compare it.
  var cancelReason: String { "rpc error: code = \(code.name) desc = \(message)" }

  static let ok = GRPCStatus(.ok, "")
  static let truncatedMessage = GRPCStatus(.internalError, "unexpected EOF")

  /// Returns a status with etcd's `etcdserver:` message prefix.
  static func etcd(_ code: Code, _ text: String) -> GRPCStatus {
    GRPCStatus(code, "etcdserver: \(text)")
  }

  static func malformed(_ detail: String) -> GRPCStatus {
    GRPCStatus(.invalidArgument, "grpc: error unmarshalling request: \(detail)")
  }
}
