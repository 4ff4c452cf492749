internal import ClientProtocol
internal import Glibc
internal import NIOCore
internal import NIOSSL
internal import NIOTLS
import ProcessSupport
internal import Synchronization

/// Adds TLS to a client's connections, and caches the SSL context.
package final class TLSConnector: Sendable {
  /// The suffix of the error message for a server certificate that cannot be verified.
  package static let untrustedAdvice = "pass the cluster's CA with --cacert"

  private let settings: @Sendable () -> ClientEncryption
  private let cached = Mutex<(ClientEncryption, Result<NIOSSLContext, any Error>)?>(nil)

  /// - Parameter settings: called for each new connection.
  package init(following settings: @escaping @Sendable () -> ClientEncryption) {
    self.settings = settings
  }

  package convenience init(_ settings: ClientEncryption) { self.init(following: { settings }) }

  /// Validates the certificates and key in `settings`. Returns a description of the problem, or nil
  /// if they are usable.
  package static func problem(with settings: ClientEncryption) -> String? {
    do {
      _ = try context(settings)
      return nil
    } catch NIOSSLError.failedToLoadPrivateKey {
      return "the key does not match the client certificate"
    } catch NIOSSLError.failedToLoadCertificate {
      return "a certificate cannot be used for TLS; check the client and CA certificate files"
    } catch {
      return error.shortDescription
    }
  }

  /// Adds the TLS handlers to an empty pipeline if `endpoint` is secure.
  func add(to channel: any Channel, toward endpoint: Endpoint) throws {
    guard endpoint.isSecure else { return }
    let current = settings()
    let context = try cached.withLock { cached in
      if let (known, context) = cached, known == current { return try context.get() }
      let result = Result { try Self.context(current) }
      cached = (current, result)
      return try result.get()
    }
    let pipeline = channel.pipeline.syncOperations
    // SNI carries only host names. For an IP address, the certificate must list that address.
    let name = current.serverName ?? (Self.isAddress(endpoint.host) ? nil : endpoint.host)
    try pipeline.addHandler(try NIOSSLClientHandler(context: context, serverHostname: name))
    try pipeline.addHandler(TLSHandshakeObserver(channel.eventLoop.makePromise()))
  }

  /// Completes once the TLS handshake has finished, or immediately for plaintext.
  ///
  /// Callers must wait for this before writing a request. An earlier write would be flushed with
  /// the last handshake message, so after a failure it would be unknown whether the server had
  /// received the request.
  static func awaitHandshake(
    on channel: any Channel, within time: TimeAmount
  ) -> EventLoopFuture<any Channel> {
    let watcher = try? channel.pipeline.syncOperations.handler(type: TLSHandshakeObserver.self)
    guard let watcher else { return channel.eventLoop.makeSucceededFuture(channel) }
    let timer = channel.eventLoop.scheduleTask(in: time) {
      channel.pipeline.fireErrorCaught(ChannelError.connectTimeout(time))
    }
    return watcher.promise.futureResult.map {
      timer.cancel()
      return channel
    }
  }

  private static func isAddress(_ host: String) -> Bool {
    var (ipv4, ipv6) = (in_addr(), in6_addr())
    return inet_pton(AF_INET, host, &ipv4) == 1 || inet_pton(AF_INET6, host, &ipv6) == 1
  }

  private static func context(_ settings: ClientEncryption) throws -> NIOSSLContext {
    var configuration = TLSConfiguration.makeClientConfiguration()
    configuration.minimumTLSVersion = .tlsv12
    if let ca = settings.authority {
      configuration.trustRoots = .certificates(try certificates(ca, "of the CA"))
    }
    if let certificate = settings.certificate {
      guard let key = settings.key else {
        throw HTTPTransportError.notSent(
          "a client certificate requires its private key", cause: .tlsRejected)
      }
      configuration.certificateChain = try certificates(certificate, "of this client").map {
        .certificate($0)
      }
      do {
        configuration.privateKey = .privateKey(
          try NIOSSLPrivateKey(bytes: Array(key.utf8), format: .pem))
      } catch {
        throw HTTPTransportError.notSent("the client key is not in PEM format, or is encrypted")
      }
    }
    do { return try NIOSSLContext(configuration: configuration) } catch is BoringSSLError
      where settings.authority == nil
    {
      throw HTTPTransportError.notSent(
        "cannot load this machine's CA certificates: " + untrustedAdvice, cause: .tlsRejected)
    }
  }

  private static func certificates(
    _ text: String, _ owner: String
  ) throws(HTTPTransportError) -> [NIOSSLCertificate] {
    guard let found = try? NIOSSLCertificate.fromPEMBytes(Array(text.utf8)), !found.isEmpty else {
      throw .notSent("the certificate \(owner) is not PEM", cause: .tlsRejected)
    }
    return found
  }
}

/// Reports the outcome of the TLS handshake. No application data reaches the server before the
/// handshake completes.
private final class TLSHandshakeObserver: ChannelInboundHandler, RemovableChannelHandler {
  typealias InboundIn = ByteBuffer
  typealias InboundOut = ByteBuffer

  let promise: EventLoopPromise<Void>

  init(_ promise: EventLoopPromise<Void>) { self.promise = promise }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if let event = event as? TLSUserEvent, case .handshakeCompleted = event {
      promise.succeed()
      context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
    }
    context.fireUserInboundEventTriggered(event)
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    promise.fail(error)
    context.fireErrorCaught(error)
  }

  func channelInactive(context: ChannelHandlerContext) {
    promise.fail(ChannelError.eof)
    context.fireChannelInactive()
  }

  func handlerRemoved(context: ChannelHandlerContext) { promise.fail(ChannelError.eof) }
}

extension Error {
  /// Why a TLS handshake was rejected; nil for any other error, such as a broken connection.
  var tlsRejection: HTTPTransportError? {
    let otherName = "the server's certificate is not valid for this host name or address"
    if let error = self as? NIOSSLExtraError, error == .failedToValidateHostname {
      return .tlsRejected(otherName)
    }
    if case .unableToValidateCertificate? = self as? NIOSSLError { return .tlsRejected(otherName) }
    // Under TLS 1.3 the server's alert arrives after the client has finished its handshake, as a
    // BoringSSLError. NIOSSL exposes the reason only as text.
    guard self is NIOSSLError || self is BoringSSLError else { return nil }
    let text = "\(self)"
    func mentions(_ reasons: String...) -> Bool { reasons.contains { text.contains($0) } }
    if mentions("WRONG_VERSION_NUMBER", "HTTP_REQUEST") {
      return .tlsRejected(
        "the server does not speak TLS: use http://, and omit the CA and client certificate")
    }
    if mentions("CERTIFICATE_VERIFY_FAILED", "ALERT_CERTIFICATE_EXPIRED"), BootClock.isWallTimeUnset
    {
      return .tlsRejected("TLS fails because this machine's clock is years behind: set it")
    }
    if mentions("CERTIFICATE_VERIFY_FAILED") {
      return .tlsRejected(
        "the server's certificate has expired, or is not signed by a CA that this client trusts: "
          + TLSConnector.untrustedAdvice)
    }
    if mentions("CERTIFICATE_REQUIRED") {
      return .tlsRejected(
        """
        the server requires a client certificate (--cert and --key), or the endpoint is its \
        peer port
        """)
    }
    if mentions("ALERT_CERTIFICATE_EXPIRED") {
      return .tlsRejected("the client certificate has expired: replace it (--cert and --key)")
    }
    guard
      mentions(
        "ALERT_UNKNOWN_CA", "ALERT_DECRYPT_ERROR", "ALERT_BAD_CERTIFICATE",
        "ALERT_CERTIFICATE_UNKNOWN", "ALERT_UNSUPPORTED_CERTIFICATE")
    else { return nil }
    return .tlsRejected(
      "the server does not accept the client certificate: use a valid one from the cluster's "
        + "CA or from tls.users")
  }
}
