import ClientConnections
import NIOCore
import NIOEmbedded

@testable import EtcdAPI

/// An in-memory client that can send frames which a library would refuse to.
final class RawHTTP2Client {
  enum FrameType: UInt8 {
    case data, headers, priority, reset, settings, push, ping, goAway, windowUpdate, continuation
  }

  struct Frame {
    let type: FrameType?
    let stream: Int32
    let payload: [UInt8]
  }

  /// Simulates a full socket.
  final class Socket: ChannelOutboundHandler {
    typealias OutboundIn = ByteBuffer
    var isFull = false
    /// Delivered from within the next flush, as NIO does when a write fails.
    var inputDuringFlush: ByteBuffer?
    private(set) var writes = 0

    func flush(context: ChannelHandlerContext) {
      writes += 1
      if let input = inputDuringFlush.take() { context.fireChannelRead(NIOAny(input)) }
      if !isFull { context.flush() }
    }
  }

  let port = SingleNodePort()
  let loop = EmbeddedEventLoop()
  let socket = Socket()
  let server: EtcdServer
  let channel: EmbeddedChannel
  private var unsent = ByteBuffer(string: "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
  private var lastStream: Int32 = -1

  init(isHealthOnly: Bool = false, streamWindow: UInt32 = 1 << 30) throws {
    server = EtcdServer(on: loop, port: port)
    channel = EmbeddedChannel(handler: socket, loop: loop)
    try channel.connect(to: SocketAddress(unixDomainSocketPath: "/client")).wait()
    let client = server.unknownClient
    if isHealthOnly { client.leaveReserve = { _ in false } }
    try server.serve(channel, client)
    add(.settings, [0, 4] + Self.bytes(streamWindow))
    try exchange()
    add(.settings, flags: 1)
    try exchange()
  }

  static func bytes(_ number: some FixedWidthInteger) -> [UInt8] {
    Array(ByteBuffer(integer: number).readableBytesView)
  }

  func add(_ type: FrameType, _ payload: [UInt8] = [], flags: UInt8 = 0, on stream: Int32 = 0) {
    unsent.writeMultipleIntegers(UInt32(payload.count) << 8 | UInt32(type.rawValue), flags, stream)
    unsent.writeBytes(payload)
  }

  func open(_ path: String, flags: UInt8 = 4, moreFields: [UInt8] = []) -> Int32 {
    lastStream += 2
    // HPACK: `:method: POST`, then literal values for `:path` and `content-type`.
    let pathField = [4, UInt8(path.utf8.count)] + Array(path.utf8)
    let typeField = [15, 16, 16] + Array("application/grpc".utf8)
    add(.headers, [0x83] + pathField + typeField + moreFields, flags: flags, on: lastStream)
    return lastStream
  }

  @discardableResult
  func call(_ path: String = "/grpc.health.v1.Health/Check", _ message: [UInt8] = []) -> Int32 {
    let id = open(path)
    add(.data, GRPCMessageDecoder.prefix(length: message.count) + message, flags: 1, on: id)
    return id
  }

  /// Sends the added frames and returns the server's.
  @discardableResult
  func exchange(readSize: Int = .max) throws -> [Frame] {
    while unsent.readableBytes > 0 {
      guard let part = unsent.readSlice(length: min(readSize, unsent.readableBytes)) else { break }
      channel.pipeline.fireChannelRead(part)
    }
    loop.advanceTime(by: .milliseconds(1))
    var frames: [Frame] = []
    while var bytes = try channel.readOutbound(as: ByteBuffer.self) {
      while let (word, _, stream) = bytes.readMultipleIntegers(as: (UInt32, UInt8, Int32).self) {
        let payload = bytes.readBytes(length: Int(word >> 8)) ?? []
        let type = FrameType(rawValue: UInt8(word & 255))
        frames.append(Frame(type: type, stream: stream, payload: payload))
      }
    }
    return frames
  }

  /// Exchanges frames, and returns the text of the GOAWAY if the server then closes.
  func closeReason(readSize: Int = .max) throws -> String? {
    let payload = try exchange(readSize: readSize).last { $0.type == .goAway }?.payload ?? []
    return channel.isActive ? nil : String(decoding: payload.dropFirst(8), as: UTF8.self)
  }
}
