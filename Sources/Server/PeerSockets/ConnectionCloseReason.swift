internal import Glibc
internal import NIOCore
internal import PeerProtocol

/// Records why a peer connection closed. Only the first error is kept.
struct ConnectionCloseReason: CustomStringConvertible {
  private enum Cause {
    case endOfStream
    case error(any Error)
    case protocolError(PeerError)
  }
  private var cause = Cause.endOfStream

  mutating func recordError(_ error: any Error) {
    if case .endOfStream = cause { cause = .error(error) }
  }

  mutating func recordProtocolError(_ error: PeerError) {
    if case .endOfStream = cause { cause = .protocolError(error) }
  }

  /// Whether the peer's kernel closed or reset the connection, as opposed to a timeout.
  var isReset: Bool {
    switch cause {
    case .endOfStream: true
    case .error(let error):
      (error as? IOError).map { $0.errnoCode == ECONNRESET || $0.errnoCode == EPIPE }
        ?? error.isEndOfTLSStream
    case .protocolError: false
    }
  }

  var description: String {
    switch cause {
    case .endOfStream: "the peer closed the connection"
    case .error(let error): error.shortDescription
    case .protocolError(let violation): violation.cause
    }
  }
}
