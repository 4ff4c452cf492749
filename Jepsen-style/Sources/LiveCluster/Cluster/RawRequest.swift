internal import KeyValueClient
internal import NIOCore
internal import NIOPosix
internal import NIOSSL

/// One HTTP request on a connection of its own, for what the client library has no call for.
enum RawRequest {
  struct Reply: Sendable {
    let status: Int
    /// The status line and the header fields.
    let head: String
    let body: String
  }

  /// Nil if no whole response came within a second.
  static func get(_ path: String, of endpoint: Endpoint, _ security: LiveSecurity?) async -> Reply?
  {
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    let response = loop.makePromise(of: [UInt8].self)
    let timer = loop.scheduleTask(in: .seconds(1)) { response.fail(LiveFailure("no response")) }
    defer { timer.cancel() }
    let connection = ClientBootstrap(group: loop).channelInitializer { channel in
      loop.makeCompletedFuture {
        if let authority = security?.encryption.authority {
          var tls = TLSConfiguration.makeClientConfiguration()
          tls.trustRoots = .certificates(try NIOSSLCertificate.fromPEMBytes(Array(authority.utf8)))
          try channel.pipeline.syncOperations.addHandler(
            NIOSSLClientHandler(context: NIOSSLContext(configuration: tls), serverHostname: nil))
        }
        try channel.pipeline.syncOperations.addHandler(Collector(response))
      }
    }.connect(host: endpoint.host, port: Int(endpoint.port))
    let login = security == nil ? "" : "Authorization: \(LiveSecurity.root.authorization)\r\n"
    let request = "GET \(path) HTTP/1.1\r\nHost: q\r\n\(login)Connection: close\r\n\r\n"
    connection.flatMap { $0.writeAndFlush(ByteBuffer(string: request)) }.cascadeFailure(
      to: response)
    defer { connection.whenSuccess { $0.close(promise: nil) } }
    return (try? await response.futureResult.get()).flatMap(read)
  }

  static func read(_ bytes: [UInt8]) -> Reply? {
    let text = String(decoding: bytes, as: UTF8.self)
    guard let gap = text.firstRange(of: "\r\n\r\n") else { return nil }
    let words = text[..<gap.lowerBound].split(separator: " ", maxSplits: 2)
    guard words.count > 1, let status = Int(words[1]) else { return nil }
    return Reply(
      status: status, head: String(text[..<gap.lowerBound]), body: String(text[gap.upperBound...]))
  }

  private final class Collector: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    private var bytes: [UInt8] = []
    private let response: EventLoopPromise<[UInt8]>

    init(_ response: EventLoopPromise<[UInt8]>) { self.response = response }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      bytes += unwrapInboundIn(data).readableBytesView
      if bytes.count > Limits.plainBytes { response.fail(LiveFailure("the response is too long")) }
    }

    func channelInactive(context: ChannelHandlerContext) { response.succeed(bytes) }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
      context.close(promise: nil)
    }
  }
}
