internal import ClientProtocol
internal import Glibc
internal import NIOCore
internal import NIOSSL
internal import NIOTLS
internal import Synchronization

/// Encrypts the connections of a client.
package final class Encryption: Sendable {
  /// Ends the error for a server certificate that cannot be verified.
  package static let untrustedAdvice = "pass the cluster's CA with --cacert"

  private let settings: @Sendable () -> ClientEncryption
  private let cached = Mutex<(ClientEncryption, Result<NIOSSLContext, any Error>)?>(nil)

  /// - Parameter settings: called for each new connection.
  package init(following settings: @escaping @Sendable () -> ClientEncryption) {
    self.settings = settings
  }

  package convenience init(_ settings: ClientEncryption) { self.init(following: { settings }) }

  /// Why no connection could be made with these settings; nil if they are usable.
  package static func problem(with settings: ClientEncryption) -> String? {
    do {
      _ = try context(settings)
      return nil
    } catch NIOSSLError.failedToLoadPrivateKey {
      return "the key does not match the client certificate"
    } catch NIOSSLError.failedToLoadCertificate {
      return "a certificate cannot be used for TLS; check the client and CA certificate files"
    } catch {
      return error.inFewWords
    }
  }

  /// Puts TLS into a pipeline that is empty yet, if `endpoint` wants it.
  func add(to channel: any Channel, toward endpoint: Endpoint) throws {
    guard endpoint.isSecure else { return }
    let current = settings()
    let context = try cached.withLock { cached in
      if let (known, context) = cached, known == current { return try context.get() }
      let made = Result { try Self.context(current) }
      cached = (current, made)
      return try made.get()
    }
    let pipeline = channel.pipeline.syncOperations
    // For an address the certificate must name that: a name alone goes into the greeting.
    let name = current.serverName ?? (Self.isAddress(endpoint.host) ? nil : endpoint.host)
    try pipeline.addHandler(try NIOSSLClientHandler(context: context, serverHostname: name))
    try pipeline.addHandler(HandshakeWatcher(channel.eventLoop.makePromise()))
  }

  /// Completes with the channel once the server has proven who it is; at once on a plain one.
  /// Nothing may be sent before: what is written earlier leaves in one go with the last greeting,
  /// and nobody could say whether it arrived.
  static func agreement(
    on channel: any Channel, within time: TimeAmount
  ) -> EventLoopFuture<any Channel> {
    let watcher = try? channel.pipeline.syncOperations.handler(type: HandshakeWatcher.self)
    guard let watcher else { return channel.eventLoop.makeSucceededFuture(channel) }
    let alarm = channel.eventLoop.scheduleTask(in: time) {
      channel.pipeline.fireErrorCaught(ChannelError.connectTimeout(time))
    }
    return watcher.promise.futureResult.map {
      alarm.cancel()
      return channel
    }
  }

  private static func isAddress(_ host: String) -> Bool {
    var (four, six) = (in_addr(), in6_addr())
    return inet_pton(AF_INET, host, &four) == 1 || inet_pton(AF_INET6, host, &six) == 1
  }

  private static func context(_ settings: ClientEncryption) throws -> NIOSSLContext {
    var configuration = TLSConfiguration.makeClientConfiguration()
    configuration.minimumTLSVersion = .tlsv12
    if let authority = settings.authority {
      configuration.trustRoots = .certificates(try certificates(authority, "of the CA"))
    }
    if let certificate = settings.certificate {
      guard let key = settings.key else {
        throw ExchangeFailure.notSent(
          "a client certificate requires its private key", cause: .tlsRejected)
      }
      configuration.certificateChain = try certificates(certificate, "of this client").map {
        .certificate($0)
      }
      do {
        configuration.privateKey = .privateKey(
          try NIOSSLPrivateKey(bytes: Array(key.utf8), format: .pem))
      } catch {
        throw ExchangeFailure.notSent("the client key is not in PEM format, or is encrypted")
      }
    }
    return try NIOSSLContext(configuration: configuration)
  }

  private static func certificates(
    _ text: String, _ whose: String
  ) throws(ExchangeFailure) -> [NIOSSLCertificate] {
    guard let found = try? NIOSSLCertificate.fromPEMBytes(Array(text.utf8)), !found.isEmpty else {
      throw .notSent("the certificate \(whose) is not PEM", cause: .tlsRejected)
    }
    return found
  }
}

/// Tells when the two ends have agreed on keys, or why they did not: what is written before that
/// has certainly not arrived.
private final class HandshakeWatcher: ChannelInboundHandler, RemovableChannelHandler {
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
  var tlsRejection: ExchangeFailure? {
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
    if mentions("CERTIFICATE_VERIFY_FAILED") {
      return .tlsRejected(
        "the server's certificate has expired, or is not signed by a CA that this client trusts: "
          + Encryption.untrustedAdvice)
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
