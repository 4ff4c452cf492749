internal import KeyValueClient
internal import NIOCore
internal import NIOPosix
internal import NIOSSL

/// Sends one HTTP request on a new connection, for routes that the client library does not cover.
enum RawHTTPRequest {
  struct Reply: Sendable {
    let status: Int
    /// The status line and the header fields.
    let head: String
    let body: String
  }

  /// Returns nil if no complete response arrives within one second.
  static func get(_ path: String, of endpoint: Endpoint, _ security: ClusterSecuritySetup?) async
    -> Reply?
  {
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    let response = loop.makePromise(of: [UInt8].self)
    let timer = loop.scheduleTask(in: .seconds(1)) { response.fail(HarnessError("no response")) }
    defer { timer.cancel() }
    let connection = ClientBootstrap(group: loop).channelInitializer { channel in
      loop.makeCompletedFuture {
        if let ca = security?.encryption.authority {
          var tls = TLSConfiguration.makeClientConfiguration()
          tls.trustRoots = .certificates(try NIOSSLCertificate.fromPEMBytes(Array(ca.utf8)))
          try channel.pipeline.syncOperations.addHandler(
            NIOSSLClientHandler(context: NIOSSLContext(configuration: tls), serverHostname: nil))
        }
        try channel.pipeline.syncOperations.addHandler(ResponseCollector(response))
      }
    }.connect(host: endpoint.host, port: Int(endpoint.port))
    let login =
      security == nil ? "" : "Authorization: \(ClusterSecuritySetup.root.authorization)\r\n"
    // A node rejects a host name that it does not know, against DNS rebinding.
    let request = "GET \(path) HTTP/1.1\r\nHost: localhost\r\n\(login)Connection: close\r\n\r\n"
    connection.flatMap { $0.writeAndFlush(ByteBuffer(string: request)) }.cascadeFailure(
      to: response)
    defer { connection.whenSuccess { $0.close(promise: nil) } }
    return (try? await response.futureResult.get()).flatMap(parse)
  }

  static func parse(_ bytes: [UInt8]) -> Reply? {
    let text = String(decoding: bytes, as: UTF8.self)
    guard let separator = text.firstRange(of: "\r\n\r\n") else { return nil }
    let fields = text[..<separator.lowerBound].split(separator: " ", maxSplits: 2)
    guard fields.count > 1, let status = Int(fields[1]) else { return nil }
    return Reply(
      status: status, head: String(text[..<separator.lowerBound]),
      body: String(text[separator.upperBound...]))
  }

  private final class ResponseCollector: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    private var bytes: [UInt8] = []
    private let response: EventLoopPromise<[UInt8]>

    init(_ response: EventLoopPromise<[UInt8]>) { self.response = response }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      bytes += unwrapInboundIn(data).readableBytesView
      if bytes.count > Limits.rawResponseBytes {
        response.fail(HarnessError("the response is too long"))
      }
    }

    func channelInactive(context: ChannelHandlerContext) { response.succeed(bytes) }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
      context.close(promise: nil)
    }
  }
}
