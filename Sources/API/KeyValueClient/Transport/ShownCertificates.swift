internal import NIOCore
internal import NIOPosix
internal import NIOSSL

/// What a server shows to whoever connects, before anybody trusts it.
package enum ShownCertificates {
  /// The certificates of the server at `endpoint`, in DER. Nothing is said to it, and the
  /// connection ends there.
  package static func ask(
    _ endpoint: Endpoint, serverName: String, within time: Duration
  ) async throws(ExchangeFailure) -> [[UInt8]] {
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    let shown = loop.makePromise(of: [[UInt8]].self)
    let watch = loop.scheduleTask(in: TimeAmount(time)) {
      shown.fail(ChannelError.connectTimeout(TimeAmount(time)))
    }
    defer { watch.cancel() }
    ClientBootstrap(group: loop)
      .connectTimeout(TimeAmount(time))
      .channelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          var settings = TLSConfiguration.makeClientConfiguration()
          // Not the machine's own: a small system has none, and the context would not be made.
          settings.trustRoots = .certificates([])
          let context = try NIOSSLContext(configuration: settings)
          let pipeline = channel.pipeline.syncOperations
          try pipeline.addHandler(
            NIOSSLClientHandler(context: context, serverHostname: serverName) {
              certificates, verdict in
              shown.completeWith(Result { try certificates.map { try $0.toDERBytes() } })
              verdict.succeed(NIOSSLVerificationResult.failed)
            })
          try pipeline.addHandler(EndWatcher(shown))
        }
      }
      .connect(host: endpoint.host, port: Int(endpoint.port))
      .whenFailure { shown.fail($0) }
    do { return try await shown.futureResult.get() } catch {
      throw .notSent("cannot connect to \(endpoint): \(error.inFewWords)", cause: error.tlsCause)
    }
  }
}

/// Tells when no certificate comes.
private final class EndWatcher: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer

  private let shown: EventLoopPromise<[[UInt8]]>

  init(_ shown: EventLoopPromise<[[UInt8]]>) { self.shown = shown }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    shown.fail(error)
    context.close(promise: nil)
  }

  func channelInactive(context: ChannelHandlerContext) { shown.fail(ChannelError.eof) }
}
