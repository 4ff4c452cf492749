import Glibc
import NIOCore
import NameResolution
import RaftTypes

/// An error that prevents a node from starting or continuing to run.
enum StartError: Error, CustomStringConvertible {
  case otherNode(String, holds: NodeID, wanted: NodeID)
  case addressTaken(String, ListenAddress, reason: String)
  case badAddress(String, ListenAddress)
  case unusable(String, reason: String)
  case failed(String)

  var description: String {
    switch self {
    case .otherNode(let directory, let holds, let wanted):
      "\(directory) belongs to node \(holds.number), but node.id is \(wanted.number): correct "
        + "node.id or node.data; nothing was changed"
    case .addressTaken(let key, let endpoint, let reason):
      "cannot listen on \(endpoint) (\(key)): \(reason)"
    case .badAddress(let key, let endpoint):
      "\(key): \(endpoint) is neither an IP address nor a resolvable name"
    case .unusable(let subject, let reason): "\(subject) cannot be used: \(reason)"
    case .failed(let reason): "\(reason); the node has stopped and acknowledged no further writes"
    }
  }

  /// Runs `body`, wrapping any error in one that names `subject`.
  static func withContext<Result>(_ subject: String, _ body: () throws -> Result) throws -> Result {
    do {
      return try body()
    } catch {
      throw StartError.unusable(subject, reason: "\(error)")
    }
  }

  /// Converts a bind failure into an error that names the setting.
  static func bind(_ key: String, _ endpoint: ListenAddress, _ error: any Error) -> StartError {
    if error is SocketAddressError || error is NameResolver.Failure {
      return .badAddress(key, endpoint)
    }
    guard let error = error as? IOError else {
      return .addressTaken(key, endpoint, reason: "\(error)")
    }
    switch error.errnoCode {
    case EADDRINUSE:
      return .addressTaken(
        key, endpoint, reason: "the address is in use; check for another kvnode")
    case EADDRNOTAVAIL:
      return .addressTaken(
        key, endpoint, reason: "this machine has no such address; see ip address show")
    case let code: return .addressTaken(key, endpoint, reason: String(cString: strerror(code)))
    }
  }
}
