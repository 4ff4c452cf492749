import NIOConcurrencyHelpers
import NIOCore
import NIOHPACK
import NIOHTTP1
import NIOHTTP2
import NIOPosix
import NIOSSL

/// The connections to one node. They are reused, so that no disconnect hides a leak.
actor NodeConnectionPool {
  let id: Int
  let endpoint: String
  private let tls: (http1: NIOSSLContext, http2: NIOSSLContext)?
  private var idle: [ClientExchange] = []
  private var http2: (channel: any Channel, streams: NIOHTTP2Handler.StreamMultiplexer)?

  init(id: Int, endpoint: String, caFile: String?) throws {
    self.id = id
    self.endpoint = endpoint
    tls = try caFile.map { file in
      var configuration = TLSConfiguration.makeClientConfiguration()
      configuration.trustRoots = .certificates(try NIOSSLCertificate.fromPEMFile(file))
      let http1 = try NIOSSLContext(configuration: configuration)
      configuration.applicationProtocols = ["h2"]
      return (http1, try NIOSSLContext(configuration: configuration))
    }
  }

  func open(
    _ method: String, _ target: String, body: [UInt8], headers: [String: String],
    usesHTTP2: Bool = false
  ) async throws -> ClientExchange {
    idle.removeAll { !$0.channel.isActive }
    var exchange =
      if usesHTTP2 { try await openStream() } else if let reused = idle.popLast() { reused } else {
        try await connectHTTP1()
      }
    exchange.request = "\(method) \(target)"
    exchange.reply.withLockedValue { $0 = BufferedResponse() }
    let fields = [("host", endpoint), ("content-length", "\(body.count)")] + headers.map { $0 }
    let head = HTTPRequestHead(
      version: .http1_1, method: HTTPMethod(rawValue: method), uri: target,
      headers: HTTPHeaders(fields))
    let channel = exchange.channel
    channel.write(HTTPClientRequestPart.head(head), promise: nil)
    channel.write(HTTPClientRequestPart.body(.byteBuffer(ByteBuffer(bytes: body))), promise: nil)
    try await channel.writeAndFlush(HTTPClientRequestPart.end(nil))
    return exchange
  }

  /// Returns a connection to the pool once its response is complete.
  func reuse(_ exchange: ClientExchange) {
    let closes = exchange.reply.withLockedValue { $0.headers["connection"] == "close" }
    if closes || exchange.channel.parent != nil { exchange.close() } else { idle.append(exchange) }
  }

  func openGRPC(_ path: String, token: String?) async throws -> ClientExchange {
    let reply = NIOLockedValueBox(BufferedResponse())
    let stream = try await multiplexer().createStreamChannel { stream in
      stream.eventLoop.makeCompletedFuture {
        try stream.pipeline.syncOperations.addHandler(HTTP2ResponseCollector(reply))
      }
    }.get()
    var headers: HPACKHeaders = [
      ":method": "POST", ":scheme": tls == nil ? "http" : "https", ":path": path,
      ":authority": endpoint, "content-type": "application/grpc", "te": "trailers",
    ]
    if let token { headers.add(name: "token", value: token) }
    try await stream.writeAndFlush(HTTP2Frame.FramePayload.headers(.init(headers: headers)))
    return ClientExchange(channel: stream, reply: reply, request: path)
  }

  func disconnect() {
    for exchange in idle { exchange.close() }
    http2?.channel.close(promise: nil)
  }

  private func multiplexer() async throws -> NIOHTTP2Handler.StreamMultiplexer {
    if let http2, http2.channel.isActive { return http2.streams }
    let channel = try await connect(tls?.http2) { channel in
      channel.configureHTTP2Pipeline(
        mode: .client, connectionConfiguration: .init(), streamConfiguration: .init()
      ) { $0.eventLoop.makeSucceededVoidFuture() }.map { _ in }
    }
    let streams = try await channel.eventLoop.flatSubmit {
      channel.pipeline.handler(type: NIOHTTP2Handler.self).flatMap { $0.multiplexer }
    }.get()
    http2 = (channel, streams)
    return streams
  }

  private func openStream() async throws -> ClientExchange {
    let (reply, isSecure) = (NIOLockedValueBox(BufferedResponse()), tls != nil)
    let stream = try await multiplexer().createStreamChannel { stream in
      stream.eventLoop.makeCompletedFuture {
        try stream.pipeline.syncOperations.addHandlers(
          HTTP2FramePayloadToHTTP1ClientCodec(httpProtocol: isSecure ? .https : .http),
          HTTP1ResponseCollector(reply))
      }
    }.get()
    return ClientExchange(channel: stream, reply: reply)
  }

  private func connectHTTP1() async throws -> ClientExchange {
    let reply = NIOLockedValueBox(BufferedResponse())
    let channel = try await connect(tls?.http1) { channel in
      channel.eventLoop.makeCompletedFuture {
        try channel.pipeline.syncOperations.addHTTPClientHandlers()
        try channel.pipeline.syncOperations.addHandler(HTTP1ResponseCollector(reply))
      }
    }
    return ClientExchange(channel: channel, reply: reply)
  }

  private func connect(
    _ tls: NIOSSLContext?, _ configure: @escaping @Sendable (any Channel) -> EventLoopFuture<Void>
  ) async throws -> any Channel {
    let port = endpoint.split(separator: ":").last.flatMap { Int($0) } ?? 0
    return try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .channelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          guard let tls else { return }
          let handler = try NIOSSLClientHandler(context: tls, serverHostname: nil)
          try channel.pipeline.syncOperations.addHandler(handler)
        }.flatMap { configure(channel) }
      }
      .connect(to: SocketAddress(ipAddress: "127.0.0.1", port: port)).get()
  }
}
