internal import Glibc
internal import NIOCore
internal import NIOPosix
internal import RaftTypes

/// What a probe has shown about a node. Every step that is safe only while a node is not running
/// decides by this, because the error of an ordinary request does not tell absence from rejection.
package enum Liveness: Sendable {
  /// A node reported its status.
  case node(NodeAnswer)
  /// Something accepted the connection, and then did anything else: a 401, a failed TLS handshake,
  /// a reset, another protocol, or nothing. A frozen process can resume, so it counts too.
  case alive(String)
  /// The connection was refused, the name does not resolve, or the host is silent or unreachable.
  case absent(String)
  /// The probe failed on this machine, and so shows nothing.
  case unknown(String)

  /// Classifies a failure to establish a TCP connection.
  init(dialError error: any Error) {
    switch error {
    case let error as NIOConnectionError where error.connectionErrors.isEmpty:
      // Without a file descriptor, the resolver reports that the name is unknown.
      self = Self.socketError().map(Liveness.unknown) ?? .absent(error.inFewWords)
    case let error as NIOConnectionError:
      // On a machine without IPv6, a name's IPv4 addresses decide.
      let usable = error.connectionErrors.filter {
        let code = ($0.error as? IOError)?.errnoCode
        return $0.target.protocol != .inet6 || code != EAFNOSUPPORT && code != EADDRNOTAVAIL
      }
      let results = usable.map { Liveness(dialError: $0.error) }
      self = results.first { !$0.isAbsent } ?? results.first ?? .unknown(error.inFewWords)
    case let error as IOError:
      switch error.errnoCode {
      case ECONNREFUSED, ETIMEDOUT, EHOSTUNREACH, EHOSTDOWN, ENETUNREACH:
        self = .absent(error.inFewWords)
      case ECONNRESET, EPIPE: self = .alive(error.inFewWords)
      default: self = .unknown(error.inFewWords)
      }
    case ChannelError.connectTimeout: self = .absent(error.inFewWords)
    default: self = .unknown(error.inFewWords)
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

extension Liveness: CustomStringConvertible {
  /// Continues a sentence whose subject is the node.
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
