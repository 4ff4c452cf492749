import BinaryCodec
import ClientServices
import NIOCore
import NIOEmbedded
import NIOHPACK
import NIOHTTP2
import TestTraits
import Testing

@testable import EtcdAPI

/// An in-memory HTTP/2 connection between a test client and the server.
final class EmbeddedGRPCConnection {
  let port = SingleNodePort()
  private let loop = EmbeddedEventLoop()
  let server: EtcdServer
  private let clientChannel: EmbeddedChannel
  private let serverChannel: EmbeddedChannel
  private var lastStream = -1

  private var decoders: [HTTP2StreamID: GRPCMessageDecoder] = [:]
  let serverConnection: any DrainableConnection
  /// The last stream that each GOAWAY named.
  private(set) var goAways: [HTTP2StreamID] = []
  var receivedGoAway: Bool { !goAways.isEmpty }
  private(set) var resets: [HTTP2StreamID] = []

  init(_ settings: EtcdSettings = EtcdSettings()) throws {
    server = EtcdServer(on: loop, port: port, settings: settings)
    clientChannel = EmbeddedChannel(loop: loop)
    serverChannel = EmbeddedChannel(loop: loop)
    for channel in [clientChannel, serverChannel] {
      try channel.connect(to: SocketAddress(unixDomainSocketPath: "/client")).wait()
    }
    var client = NIOHTTP2Handler.ConnectionConfiguration()
    client.controlFrameRateLimit.maximumCount = 100_000
    try clientChannel.pipeline.syncOperations.addHandler(
      NIOHTTP2Handler(mode: .client, connectionConfiguration: client))
    serverConnection = try server.serve(serverChannel)
    try pump()
  }

  func advance(seconds: Int64) { loop.advanceTime(by: .seconds(seconds)) }

  /// Transfers bytes in both directions until neither side has output.
  private func pump() throws {
    var isIdle = false
    while !isIdle {
      isIdle = true
      loop.advanceTime(by: .microseconds(100))
      while case .byteBuffer(let bytes)? = try clientChannel.readOutbound(as: IOData.self) {
        try serverChannel.writeInbound(bytes)
        isIdle = false
      }
      while case .byteBuffer(let bytes)? = try serverChannel.readOutbound(as: IOData.self) {
        try clientChannel.writeInbound(bytes)
        isIdle = false
      }
    }
  }

  /// Delivers the client's frames, and returns how much the server writes before it would poll.
  func outputBeforePoll() throws -> Int {
    while case .byteBuffer(let bytes)? = try clientChannel.readOutbound(as: IOData.self) {
      try serverChannel.writeInbound(bytes)
    }
    loop.run()
    var count = 0
    while case .byteBuffer(let bytes)? = try serverChannel.readOutbound(as: IOData.self) {
      count += bytes.readableBytes
      try clientChannel.writeInbound(bytes)
    }
    return count
  }

  struct Response: Equatable {
    var status = ""
    var messages: [[UInt8]] = []
    var grpcStatus: String?
    var grpcMessage: String?
  }

  func openStream(_ path: String, _ headers: [(String, String)] = []) -> HTTP2StreamID {
    lastStream += 2
    let id = HTTP2StreamID(lastStream)
    let head: HPACKHeaders = [
      ":method": "POST", ":scheme": "http", ":path": path, ":authority": "x",
      "content-type": "application/grpc", "te": "trailers",
    ]
    // Override defaults in place, because pseudo-headers must come first.
    var all = HPACKHeaders(
      head.map { field in (field.name, headers.first { $0.0 == field.name }?.1 ?? field.value) })
    for (name, value) in headers where !all.contains(name: name) {
      all.add(name: name, value: value)
    }
    let frame = HTTP2Frame(streamID: id, payload: .headers(.init(headers: all)))
    clientChannel.writeAndFlush(frame, promise: nil)
    return id
  }

  func send(
    _ message: [UInt8], on id: HTTP2StreamID, isLast: Bool = true, isCompressed: Bool = false
  ) {
    var bytes = ByteBuffer(bytes: [isCompressed ? 1 : 0])
    bytes.writeInteger(UInt32(message.count))
    bytes.writeBytes(message)
    FuzzSeeds.record(message, for: "protobuf")
    FuzzSeeds.record(Array(bytes.readableBytesView), for: "grpc")
    let data = HTTP2Frame.FramePayload.data(.init(data: .byteBuffer(bytes), endStream: isLast))
    clientChannel.writeAndFlush(HTTP2Frame(streamID: id, payload: data), promise: nil)
  }

  /// Lets the server send more than the initial 64 KiB, on the connection or on a stream.
  func growWindow(_ bytes: Int, on id: HTTP2StreamID = .rootStream) {
    write(.windowUpdate(windowSizeIncrement: bytes), on: id)
  }

  func write(_ payload: HTTP2Frame.FramePayload, on id: HTTP2StreamID = .rootStream) {
    clientChannel.writeAndFlush(HTTP2Frame(streamID: id, payload: payload), promise: nil)
  }

  /// Returns the responses received since the last call, by stream.
  func receive() throws -> [HTTP2StreamID: Response] {
    try pump()
    var responses: [HTTP2StreamID: Response] = [:]
    while let frame = try clientChannel.readInbound(as: HTTP2Frame.self) {
      switch frame.payload {
      case .headers(let head):
        let headers = head.headers
        if let status = headers.first(name: ":status") {
          responses[frame.streamID, default: Response()].status = status
        }
        responses[frame.streamID, default: Response()].grpcStatus = headers.first(
          name: "grpc-status")
        responses[frame.streamID, default: Response()].grpcMessage = headers.first(
          name: "grpc-message")
      case .data(let part):
        guard case .byteBuffer(let bytes) = part.data else { continue }
        decoders[frame.streamID, default: GRPCMessageDecoder()].add(bytes.readableBytesView)
        decoders[frame.streamID]?.limit = .max
        while let message = try decoders[frame.streamID]?.next() {
          responses[frame.streamID, default: Response()].messages.append(Array(message))
        }
      case .goAway(let last, _, _): goAways.append(last)
      case .rstStream: resets.append(frame.streamID)
      case _: continue
      }
    }
    return responses
  }

  func call(
    _ path: String, _ message: [UInt8], _ headers: [(String, String)] = []
  ) throws -> Response {
    let id = openStream(path, headers)
    send(message, on: id)
    return try receive()[id] ?? Response()
  }
}
