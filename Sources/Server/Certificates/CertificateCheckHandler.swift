internal import NIOCore
internal import NIOSSL
internal import NIOTLS
internal import Synchronization

/// Adds a TLS handler before itself, and passes the remote certificate chain to the
/// `CertificateMonitor` when the handshake completes. It then removes itself, unless the chain is
/// invalid: in that case it closes the connection and discards all input.
final class CertificateCheckHandler: ChannelInboundHandler, RemovableChannelHandler {
  typealias InboundIn = ByteBuffer

  private let session: SessionContext
  private let monitor: CertificateMonitor
  private let tlsName: String?
  /// The certificates that BoringSSL has verified, starting with the root.
  private var path: [NIOSSLCertificate] = []
  private var policies = PolicyValidator()

  init(_ session: SessionContext, _ monitor: CertificateMonitor, tlsName: String? = nil) {
    self.session = session
    self.monitor = monitor
    self.tlsName = tlsName
  }

  func handlerAdded(context: ChannelHandlerContext) {
    let observer: VerificationObserver = { [weak self] result, certificate in
      result == .certificateVerified && self?.record(certificate) == true ? result : .failed
    }
    let factory: any TLSHandlerFactory = ObservingTLSHandlerFactory()
    do {
      let tls = try factory.makeHandler(session, observer)
      try context.pipeline.syncOperations.addHandler(tls, name: tlsName, position: .before(self))
    } catch {
      context.close(promise: nil)
    }
  }

  /// Returns false to abort the handshake. BoringSSL checks policy constraints next, and reports a
  /// violation without a certificate, on which NIOSSL's callback traps. Such a chain must therefore
  /// be rejected here.
  private func record(_ certificate: NIOSSLCertificate) -> Bool {
    guard let der = try? certificate.toDERBytes() else { return false }
    defer { path.append(certificate) }
    // A root's constraints do not apply.
    return path.isEmpty || policies.accepts(der)
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {}

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    guard case .handshakeCompleted? = event as? TLSUserEvent else {
      return context.fireUserInboundEventTriggered(event)
    }
    guard (try? admit(context.channel)) == true else {
      return CertificateMonitor.close(context.channel)
    }
    context.fireUserInboundEventTriggered(event)
    context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
  }

  private func admit(_ channel: any Channel) throws -> Bool {
    guard let leaf = try channel.pipeline.syncOperations.nioSSL_peerCertificate() else {
      return true
    }
    guard let chain = try session.chain(of: leaf, path: path) else { return false }
    return monitor.admit(channel, chain, from: session)
  }
}

private typealias VerificationObserver = (NIOSSLVerificationResult, NIOSSLCertificate) ->
  NIOSSLVerificationResult

/// Only a deprecated callback of NIOSSL shows the chain that BoringSSL has verified; its successor
/// replaces the verification. A call through this protocol compiles without a warning.
private protocol TLSHandlerFactory {
  func makeHandler(_ session: SessionContext, _ observer: @escaping VerificationObserver) throws
    -> NIOSSLHandler
}

private struct ObservingTLSHandlerFactory: TLSHandlerFactory {
  @available(*, deprecated)
  func makeHandler(_ session: SessionContext, _ observer: @escaping VerificationObserver) throws
    -> NIOSSLHandler
  {
    guard session.role == .peerDialer else {
      return try NIOSSLServerHandler(context: session.ssl, verificationCallback: observer)
    }
    return try NIOSSLClientHandler(
      context: session.ssl, serverHostname: nil, verificationCallback: observer)
  }
}
