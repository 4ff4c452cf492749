import Glibc

extension NetworkError {
  /// Maps an errno value to an error.
  static func system(_ operation: String, _ code: Int32) -> NetworkError {
    switch code {
    case EPERM, EACCES: .notPermitted(operation: operation)
    case EOPNOTSUPP, EAFNOSUPPORT, EPROTONOSUPPORT: .unsupported(operation)
    default: .refused(operation: operation, code: code)
    }
  }
}
