internal import NIOCore
internal import NIOPosix
internal import NIOSSL
import NameResolution

/// Fetches the certificate chain that a server presents, without trusting it.
package enum ServerCertificateFetcher {
  /// Returns the certificates of the server at `endpoint`, in DER. The handshake is then aborted,
  /// so no application data is sent.
  package static func fetch(
    _ endpoint: Endpoint, serverName: String, within time: Duration
  ) async throws(HTTPTransportError) -> [[UInt8]] {
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    let promise = loop.makePromise(of: [[UInt8]].self)
    let timer = loop.scheduleTask(in: TimeAmount(time)) {
      promise.fail(ChannelError.connectTimeout(TimeAmount(time)))
    }
    defer { timer.cancel() }
    ClientBootstrap(group: loop)
      .connectTimeout(TimeAmount(time))
      .channelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          var settings = TLSConfiguration.makeClientConfiguration()
          // Avoid the system trust store: a minimal system has none, and creating the context would
          // fail.
          settings.trustRoots = .certificates([])
          let context = try NIOSSLContext(configuration: settings)
          let pipeline = channel.pipeline.syncOperations
          try pipeline.addHandler(
            NIOSSLClientHandler(context: context, serverHostname: serverName) {
              certificates, verification in
              promise.completeWith(Result { try certificates.map { try $0.toDERBytes() } })
              verification.succeed(NIOSSLVerificationResult.failed)
            })
          try pipeline.addHandler(HandshakeFailureHandler(promise))
        }
      }
      .resolving(endpoint.host, port: endpoint.port, on: loop)
      .connect(host: endpoint.host, port: Int(endpoint.port))
      .whenFailure { promise.fail($0) }
    do { return try await promise.futureResult.get() } catch {
      throw .notSent(
        "cannot connect to \(endpoint): \(error.shortDescription)", cause: error.tlsCause)
    }
  }
}

/// Fails the promise if the connection ends before the server has presented its certificates.
private final class HandshakeFailureHandler: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer

  private let promise: EventLoopPromise<[[UInt8]]>

  init(_ promise: EventLoopPromise<[[UInt8]]>) { self.promise = promise }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    promise.fail(error)
    context.close(promise: nil)
  }

  func channelInactive(context: ChannelHandlerContext) { promise.fail(ChannelError.eof) }
}
