import BinaryCodec
import NIOCore
import NIOEmbedded
import NIOHPACK
import NIOHTTP2
import Testing

@testable import EtcdAPI

/// A client and the server with the bytes of HTTP/2 between them.
final class Wire {
  let port = StorePort()
  private let loop = EmbeddedEventLoop()
  let server: EtcdServer
  private let near: EmbeddedChannel
  private let far: EmbeddedChannel
  private var lastStream = -1

  private var decoders: [HTTP2StreamID: MessageDecoder] = [:]
  /// Whether the server has told the client to go away.
  private(set) var isDismissed = false
  private(set) var resets: [HTTP2StreamID] = []

  init(_ settings: EtcdSettings = EtcdSettings()) throws {
    server = EtcdServer(on: loop, port: port, settings: settings)
    near = EmbeddedChannel(loop: loop)
    far = EmbeddedChannel(loop: loop)
    for channel in [near, far] {
      try channel.connect(to: SocketAddress(unixDomainSocketPath: "/client")).wait()
    }
    var client = NIOHTTP2Handler.ConnectionConfiguration()
    client.controlFrameRateLimit.maximumCount = 100_000
    try near.pipeline.syncOperations.addHandler(
      NIOHTTP2Handler(mode: .client, connectionConfiguration: client))
    try server.serve(far)
    try carry()
  }

  func pass(seconds: Int64) { loop.advanceTime(by: .seconds(seconds)) }

  /// Passes on what both have to say, until neither has anything.
  private func carry() throws {
    var isQuiet = false
    while !isQuiet {
      isQuiet = true
      loop.advanceTime(by: .microseconds(100))
      while case .byteBuffer(let bytes)? = try near.readOutbound(as: IOData.self) {
        try far.writeInbound(bytes)
        isQuiet = false
      }
      while case .byteBuffer(let bytes)? = try far.readOutbound(as: IOData.self) {
        try near.writeInbound(bytes)
        isQuiet = false
      }
    }
  }

  struct Answer: Equatable {
    var status = ""
    var messages: [[UInt8]] = []
    var grpcStatus: String?
    var text: String?
  }

  func begin(_ path: String, _ headers: [(String, String)] = []) -> HTTP2StreamID {
    lastStream += 2
    let id = HTTP2StreamID(lastStream)
    let head: HPACKHeaders = [
      ":method": "POST", ":scheme": "http", ":path": path, ":authority": "x",
      "content-type": "application/grpc", "te": "trailers",
    ]
    // In their places: those that begin with a colon come first.
    var all = HPACKHeaders(
      head.map { field in (field.name, headers.first { $0.0 == field.name }?.1 ?? field.value) })
    for (name, value) in headers where !all.contains(name: name) {
      all.add(name: name, value: value)
    }
    let frame = HTTP2Frame(streamID: id, payload: .headers(.init(headers: all)))
    near.writeAndFlush(frame, promise: nil)
    return id
  }

  func send(
    _ message: [UInt8], on id: HTTP2StreamID, isLast: Bool = true, isCompressed: Bool = false
  ) {
    var bytes = ByteBuffer(bytes: [isCompressed ? 1 : 0])
    bytes.writeInteger(UInt32(message.count))
    bytes.writeBytes(message)
    let data = HTTP2Frame.FramePayload.data(.init(data: .byteBuffer(bytes), endStream: isLast))
    near.writeAndFlush(HTTP2Frame(streamID: id, payload: data), promise: nil)
  }

  /// Lets the server send more than the initial 64 KiB, on the connection or on a stream.
  func allow(_ bytes: Int, on id: HTTP2StreamID = .rootStream) {
    write(.windowUpdate(windowSizeIncrement: bytes), on: id)
  }

  func write(_ payload: HTTP2Frame.FramePayload, on id: HTTP2StreamID = .rootStream) {
    near.writeAndFlush(HTTP2Frame(streamID: id, payload: payload), promise: nil)
  }

  /// What has come since the last time, by stream.
  func hear() throws -> [HTTP2StreamID: Answer] {
    try carry()
    var answers: [HTTP2StreamID: Answer] = [:]
    while let frame = try near.readInbound(as: HTTP2Frame.self) {
      switch frame.payload {
      case .headers(let head):
        let headers = head.headers
        if let status = headers.first(name: ":status") {
          answers[frame.streamID, default: Answer()].status = status
        }
        answers[frame.streamID, default: Answer()].grpcStatus = headers.first(name: "grpc-status")
        answers[frame.streamID, default: Answer()].text = headers.first(name: "grpc-message")
      case .data(let part):
        guard case .byteBuffer(let bytes) = part.data else { continue }
        decoders[frame.streamID, default: MessageDecoder()].add(bytes)
        decoders[frame.streamID]?.limit = .max
        while let message = try decoders[frame.streamID]?.next() {
          answers[frame.streamID, default: Answer()].messages.append(Array(message))
        }
      case .goAway: isDismissed = true
      case .rstStream: resets.append(frame.streamID)
      case _: continue
      }
    }
    return answers
  }

  func ask(
    _ path: String, _ message: [UInt8], _ headers: [(String, String)] = []
  ) throws -> Answer {
    let id = begin(path, headers)
    send(message, on: id)
    return try hear()[id] ?? Answer()
  }
}
