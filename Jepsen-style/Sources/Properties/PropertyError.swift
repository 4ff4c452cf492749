public import Histories

/// An error that prevents a history from being checked.
public enum PropertyError: Error, Sendable {
  /// The operation is not valid for this property. Choose another property or fix the workload.
  case unsuitable(HistoryOperation, reason: String)
}

extension PropertyError: CustomStringConvertible {
  public var description: String {
    switch self {
    case .unsuitable(let operation, let reason): "\(operation): \(reason)"
    }
  }
}
