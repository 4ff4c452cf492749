internal import ClientProtocol
internal import Glibc
internal import NIOCore
internal import NIOPosix
internal import NIOSSL

extension SocketAddress {
  /// Returns a hint for the error message if `name` resolved to a loopback address. Installers
  /// often map the host's own name to a loopback address in /etc/hosts. A server that listens only
  /// on the host's network address is then unreachable by that name.
  fileprivate func loopbackHint(forHost name: String) -> String {
    guard let address = ipAddress, address.hasPrefix("127.") || address == "::1", name != address,
      !name.contains("localhost")
    else { return "" }
    return " (\(name) resolves to \(address) on this machine: see /etc/hosts)"
  }
}

extension Error {
  /// The kind of TLS failure that this is; nil for any other error, such as a closed connection.
  var tlsCause: ClientError.Cause? {
    if let tlsRejection { return tlsRejection.cause }
    switch self {
    case let failure as HTTPTransportError: return failure.cause
    case let error as NIOConnectionError: return error.connectionErrors.first?.error.tlsCause
    case let error as NIOSSLError where error == .uncleanShutdown: return nil
    case is NIOSSLError, is BoringSSLError, is NIOSSLExtraError: return .tlsProtocol
    default: return nil
    }
  }

  /// A short, user-facing reason for a connection failure, unwrapped from NIO's nested errors.
  var shortDescription: String {
    if let tlsRejection { return tlsRejection.description }
    switch self {
    case let error as NIOConnectionError:
      if (error.dnsAError ?? error.dnsAAAAError) != nil, error.connectionErrors.isEmpty {
        return "the name does not resolve"
      }
      guard let first = error.connectionErrors.first else {
        return "the name resolves to no address"
      }
      return first.error.shortDescription + first.target.loopbackHint(forHost: error.host)
    case let error as IOError:
      return String(cString: strerror(error.errnoCode))
    case let error as ChannelError:
      if case .connectTimeout = error { return "connection timed out" }
      return "the connection is closed"
    case let error as NIOSSLError where error == .uncleanShutdown:
      return "the server closed the connection"
    case is NIOSSLError, is BoringSSLError, is NIOSSLExtraError:
      return "TLS error; check that this is a node's client port"
    default: return "\(self)"
    }
  }
}
