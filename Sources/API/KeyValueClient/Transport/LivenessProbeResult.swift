internal import Glibc
internal import NIOCore
internal import NIOPosix
internal import RaftTypes

/// The result of checking whether a node is running. Operations that require a node to be down must
/// use this check, because an ordinary request's error does not distinguish a stopped node from one
/// that rejects the request.
package enum LivenessProbeResult: Sendable {
  /// A node reported its status.
  case node(NodeInfoResponse)
  /// The connection was accepted but yielded no status: a 401, a failed TLS handshake, a reset,
  /// another protocol, or no data. A stalled process counts as alive because it can resume.
  case alive(String)
  /// The connection was refused, the name does not resolve, or the host is silent or unreachable.
  case absent(String)
  /// The probe failed because of a local problem, so the node's state is unknown.
  case unknown(String)

  /// Classifies a failure to establish a TCP connection.
  init(dialError error: any Error) {
    switch error {
    case let error as NIOConnectionError where error.connectionErrors.isEmpty:
      // Name resolution also fails when this process is out of file descriptors. Rule that out
      // before reporting the node as absent.
      self = Self.socketError().map(LivenessProbeResult.unknown) ?? .absent(error.shortDescription)
    case let error as NIOConnectionError:
      // Ignore IPv6 attempts that failed because this machine has no IPv6, so that only the IPv4
      // attempts determine the result.
      let usable = error.connectionErrors.filter {
        let code = ($0.error as? IOError)?.errnoCode
        return $0.target.protocol != .inet6 || code != EAFNOSUPPORT && code != EADDRNOTAVAIL
      }
      let results = usable.map { LivenessProbeResult(dialError: $0.error) }
      self = results.first { !$0.isAbsent } ?? results.first ?? .unknown(error.shortDescription)
    case let error as IOError:
      switch error.errnoCode {
      case ECONNREFUSED, ETIMEDOUT, EHOSTUNREACH, EHOSTDOWN, ENETUNREACH:
        self = .absent(error.shortDescription)
      case ECONNRESET, EPIPE: self = .alive(error.shortDescription)
      default: self = .unknown(error.shortDescription)
      }
    case ChannelError.connectTimeout: self = .absent(error.shortDescription)
    default: self = .unknown(error.shortDescription)
    }
  }

  package var isAbsent: Bool { if case .absent = self { true } else { false } }

  /// Why this process cannot open a socket; nil if it can.
  private static func socketError() -> String? {
    let descriptor = socket(AF_INET, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    guard descriptor >= 0 else { return String(cString: strerror(errno)) }
    close(descriptor)
    return nil
  }
}

extension LivenessProbeResult: CustomStringConvertible {
  /// A phrase to append to the node's name in a message, such as "does not respond (…)".
  package var description: String {
    switch self {
    case .node(let node):
      "responds as node \(node.id.number) "
        + (node.cluster.map { "of cluster \($0)" } ?? "with an empty data directory")
    case .alive(let cause): "responds, but does not report its status (\(cause))"
    case .absent(let cause): "does not respond (\(cause))"
    case .unknown(let cause): "cannot be probed from this machine (\(cause))"
    }
  }
}
