internal import Glibc
internal import NIOCore

extension Error {
  /// Whether the connection ended without a TLS close_notify alert. This happens when the peer's
  /// process is killed.
  var isEndOfTLSStream: Bool { "\(self)".contains("uncleanShutdown") }

  /// A short description of why a connection failed, without NIO's wrapper errors.
  var shortDescription: String {
    switch self {
    case let error as IOError: return String(cString: strerror(error.errnoCode))
    case let error as ChannelError:
      if case .connectTimeout = error { return "connection timed out" }
      return "the connection is closed"
    default:
      if isEndOfTLSStream { return "the peer closed the connection" }
      let text = "\(self)"
      return Self.tlsCause(in: text) ?? text
    }
  }

  /// Derives a readable cause from the text of a TLS error. Matching on text is necessary because
  /// the TLS handler comes from another module, and BoringSSL exposes its reasons only as text.
  private static func tlsCause(in text: String) -> String? {
    func mentions(_ reasons: String...) -> Bool { reasons.contains { text.contains($0) } }
    let advice = "compare the output of kvctl ca show and the clocks on both machines"
    if mentions("CERTIFICATE_VERIFY_FAILED", "unableToValidateCertificate") {
      return
        "the peer's TLS certificate has expired or is not signed by this cluster's CA; \(advice)"
    }
    if mentions("CERTIFICATE_REQUIRED", "PEER_DID_NOT_RETURN_A_CERTIFICATE") {
      return "no TLS client certificate was presented; only members may use the peer port"
    }
    if mentions("ALERT_UNKNOWN_CA", "ALERT_DECRYPT_ERROR", "_CERTIFICATE") {
      return "the peer rejects this node's TLS certificate; \(advice)"
    }
    if mentions("WRONG_VERSION_NUMBER", "HTTP_REQUEST") {
      return "the peer does not use TLS; check the peer address, and tls.members on both nodes"
    }
    guard mentions("SSL", "sslError", "handshakeFailed") else { return nil }
    return "TLS error; check the peer address, and tls.members on both nodes"
  }
}
