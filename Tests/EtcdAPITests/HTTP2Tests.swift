import ClientConnections
import ClientProtocol
import ClientServices
import HTTP2Transport
import NIOCore
import NIOEmbedded
import NIOHPACK
import Synchronization
import Testing

@testable import EtcdAPI

@Suite("HTTP/2 framing and limits")
struct HTTP2Tests {
  private let client: RawHTTP2Client
  private let watch = "/etcdserverpb.Watch/Watch"
  private let cancel: [UInt8] = [0, 0, 0, 8]

  init() throws { client = try RawHTTP2Client() }

  private func store(size: Int) {
    client.port.apply(.put(Put(key: bytes("k"), value: value("v", size: size))))
  }

  @discardableResult
  private func get() -> Int32 { client.call("/etcdserverpb.KV/Range", [10, 1, 107]) }

  @Test("the responses of one iteration share a write", arguments: [1, 7, Int.max])
  func oneWrite(readSize: Int) throws {
    let writes = client.socket.writes
    for _ in 0..<20 { client.call() }
    #expect(try client.exchange(readSize: readSize).count == 60)
    #expect(client.socket.writes == writes + 1)
  }

  @Test("a client may cancel thousands of calls, but not flood resets")
  func resets() throws {
    for _ in 0..<3000 { client.add(.reset, cancel, on: client.open(watch)) }
    client.call()
    #expect(try client.exchange().map(\.type) == [.headers, .data, .headers])
    #expect(client.server.services.openContexts == 0)
    for _ in 3000..<HTTP2Limits.resets { client.add(.reset, cancel, on: 1) }
    #expect(try client.closeReason() == nil)
    client.loop.advanceTime(by: .seconds(1))
    for _ in 0..<HTTP2Limits.resetsPerSecond { client.add(.reset, cancel, on: 1) }
    #expect(try client.closeReason() == nil)
    client.add(.reset, cancel, on: 1)
    #expect(try client.closeReason() == "too_many_resets")
  }

  @Test("resets that a client provokes are limited too")
  func provokedResets() throws {
    let (first, second) = (client.open(watch), client.open(watch))
    for _ in 0..<HTTP2Limits.resets { client.add(.reset, cancel, on: first) }
    #expect(try client.closeReason() == nil)
    client.add(.windowUpdate, RawHTTP2Client.bytes(Int32.max), on: second)
    #expect(try client.closeReason() != nil)
  }

  @Test("a second :path, or a pseudo-header among the trailers, resets the stream")
  func pseudoHeaders() throws {
    // This byte decodes to ":path: /".
    let (repeated, trailing) = (client.open(watch, moreFields: [0x84]), client.open(watch))
    client.add(.headers, [0x84], flags: 5, on: trailing)
    let resets = try client.exchange().filter { $0.type == .reset }
    #expect(resets.map(\.stream) == [repeated, trailing])
  }

  @Test("trailers that do not end the request reset the stream")
  func trailers() throws {
    let (valid, invalid) = (client.open("/grpc.health.v1.Health/Check"), client.open(watch))
    client.add(.data, GRPCMessageDecoder.prefix(length: 0), on: valid)
    client.add(.headers, [0x90], flags: 5, on: valid)
    client.add(.headers, [0x90], flags: 4, on: invalid)
    let frames = try client.exchange()
    #expect(frames.filter { $0.stream == valid }.map(\.type) == [.headers, .data, .headers])
    let reset = frames.first { $0.stream == invalid && $0.type == .reset }
    #expect(reset?.payload == RawHTTP2Client.bytes(HTTP2ErrorCode.protocolError.rawValue))
    #expect(client.server.services.openContexts == 0)
  }

  @Test("a request that ends within a message fails and is not applied", arguments: [3, 6])
  func truncatedMessage(length: Int) throws {
    let put = GRPCMessageDecoder.prefix(length: 3) + [10, 1, 107]
    let revision = client.port.header.revision
    client.add(.data, put + put[..<length], flags: 1, on: client.open("/etcdserverpb.KV/Put"))
    client.add(.data, Array(put[..<length]), flags: 1, on: client.open(watch))
    #expect(try client.exchange().map(\.type) == [.headers, .headers])
    #expect(client.port.header.revision == revision)
    #expect(client.server.services.openContexts == 0)
  }

  @Test("CONTINUATION frames are limited", arguments: [1, Int.max])
  func continuations(readSize: Int) throws {
    let id = client.open(watch, flags: 0)
    for _ in 0..<HTTP2Limits.continuationFrames { client.add(.continuation, on: id) }
    #expect(try client.closeReason(readSize: readSize) == nil)
    client.add(.continuation, on: id)
    #expect(try client.closeReason(readSize: readSize) == "too_many_continuations")
  }

  @Test("headers are limited by their decoded size")
  func headerSize() throws {
    // This byte decodes to a field that counts as 60 bytes.
    _ = client.open(watch, moreFields: Array(repeating: 0x90, count: 810))
    #expect(try client.closeReason() == nil)
    _ = client.open(watch, moreFields: Array(repeating: 0x90, count: 830))
    #expect(try client.closeReason() == "headers_too_large")
    #expect(client.server.services.openContexts == 0)
  }

  @Test("empty DATA frames are limited")
  func emptyFrames() throws {
    let id = client.open(watch)
    for _ in 0..<HTTP2Limits.emptyFrames { client.add(.data, on: id) }
    #expect(try client.closeReason() == nil)
    client.add(.data, on: id)
    #expect(try client.closeReason() == "too_many_empty_frames")
  }

  @Test(
    "control frames are limited", arguments: [RawHTTP2Client.FrameType.ping, .settings, .priority])
  func controlFrames(type: RawHTTP2Client.FrameType) throws {
    let payload = [UInt8](repeating: 0, count: type == .ping ? 8 : type == .priority ? 5 : 0)
    for _ in 0...HTTP2Limits.pingsPerSecond {
      client.add(type, payload, on: type == .priority ? 1 : 0)
    }
    #expect(try client.closeReason() == "too_many_pings")
  }

  @Test("concurrent streams are limited")
  func streams() throws {
    for _ in 0..<HTTP2Limits.streams { _ = client.open("/etcdserverpb.KV/Put") }
    #expect(try client.closeReason() == nil)
    client.call()
    #expect(try client.closeReason() != nil)
  }

  @Test("frames for a client that reads nothing are limited")
  func unreadFrames() throws {
    client.socket.isFull = true
    var count = 0
    while try client.closeReason() == nil, count < 2 * HTTP2Limits.controlFrames {
      client.loop.advanceTime(by: .seconds(10))
      for _ in 0..<1000 { client.add(.ping, RawHTTP2Client.bytes(UInt64(1))) }
      count += 1000
    }
    #expect((HTTP2Limits.controlFrames...HTTP2Limits.controlFrames + 2000).contains(count))
  }

  @Test("a full socket holds one write, and the rest follows when it drains")
  func fullSocket() throws {
    store(size: 10_000)
    client.add(.windowUpdate, RawHTTP2Client.bytes(Int32(1 << 30)))
    client.socket.isFull = true
    let writes = client.socket.writes
    for _ in 0..<100 { get() }
    #expect(try client.exchange().isEmpty && client.socket.writes == writes + 1)
    client.socket.isFull = false
    client.channel.flush()
    #expect(try client.exchange().count == 300)
    let unsent = client.server.group.unsentBytes.used
    #expect(unsent == 0)
  }

  @Test("a response passes through a one-byte window, and its trailers need none")
  func smallWindow() throws {
    let client = try RawHTTP2Client(streamWindow: 1)
    let id = client.call()
    var frames = try client.exchange()
    for _ in 0..<6 {
      client.add(.windowUpdate, [0, 0, 0, 1], on: id)
      frames += try client.exchange()
    }
    #expect(frames.filter { $0.type == .data }.flatMap(\.payload) == [0, 0, 0, 0, 2, 8, 1])
    #expect(frames.last?.type == .headers)
  }

  @Test("a large response does not starve a later one")
  func fairness() throws {
    store(size: 1 << 20)
    get()
    try client.exchange()
    let id = client.call()
    client.add(.windowUpdate, RawHTTP2Client.bytes(Int32(40_000)))
    #expect(try client.exchange().count { $0.stream == id } == 3)
  }

  @Test("only a bandwidth ping waits, and not during a large response")
  func bandwidthPing() throws {
    let acknowledgments = { try client.exchange().count { $0.type == .ping } }
    client.add(.ping, RawHTTP2Client.bytes(GRPCConnection.bandwidthPing))
    client.add(.ping, RawHTTP2Client.bytes(UInt64(0)))
    client.call()
    #expect(try acknowledgments() == 1)
    client.loop.advanceTime(by: .milliseconds(Limits.bandwidthPingMilliseconds))
    #expect(try acknowledgments() == 1)
    store(size: Limits.bandwidthSampleBytes)
    client.add(.ping, RawHTTP2Client.bytes(GRPCConnection.bandwidthPing))
    get()
    #expect(try acknowledgments() == 1)
  }

  @Test("idle connections are pinged a batch at a time")
  func pacedKeepalive() throws {
    let loop = EmbeddedEventLoop()
    let server = EtcdServer(on: loop, port: SingleNodePort())
    let channels = try (0..<3 * EtcdAPI.Limits.housekeepingBatch).map { _ in
      let channel = EmbeddedChannel(loop: loop)
      try channel.connect(to: SocketAddress(unixDomainSocketPath: "/client")).wait()
      _ = try server.serve(channel)
      return channel
    }
    let written = { try channels.count { try $0.readOutbound(as: ByteBuffer.self) != nil } }
    loop.advanceTime(by: .seconds(Int64(EtcdAPI.Limits.secondsUntilPing) - 1))
    while try written() > 0 {}
    loop.advanceTime(by: .seconds(1))
    #expect(try written() == channels.count / 3)
    loop.advanceTime(by: .milliseconds(10))
    #expect(try written() == channels.count / 3 * 2)
    for channel in channels { channel.close(promise: nil) }
    loop.run()
  }

  @Test("a paused stream gets no window until it has delivered its messages")
  func pausedInput() throws {
    let id = client.open("/etcdserverpb.Lease/LeaseKeepAlive")
    try client.exchange()
    let stream = try #require(client.server.connections.values.first?.streams[id])
    stream.pauseInput()
    var request = ProtobufWriter(encoded: [8, 1])
    request.write(15, value("", size: 16_000))
    let message = GRPCMessageDecoder.prefix(length: request.size) + request.bytes
    for _ in 0..<200 { client.add(.data, message, on: id) }
    #expect(try client.exchange().isEmpty)
    stream.resumeInput()
    let frames = try client.exchange()
    #expect(frames.count { $0.type == .windowUpdate && $0.stream == id } == 1)
    var (decoder, count) = (GRPCMessageDecoder(), 0)
    for frame in frames where frame.type == .data { decoder.add(frame.payload) }
    while try decoder.next() != nil { count += 1 }
    #expect(count == 200)
    stream.pauseInput()
    client.add(.data, flags: 1, on: id)
    #expect(try client.exchange().isEmpty)
    stream.resumeInput()
    #expect(try client.exchange().map(\.type) == [.headers])
  }

  @Test("a protocol error closes the connection and frees it")
  func protocolError() throws {
    weak var connection: GRPCConnection?
    connection = client.server.connections.values.first
    store(size: 1 << 20)
    get()
    _ = client.open(watch)
    try client.exchange()
    client.add(.data, [0], on: 0)
    #expect(try client.closeReason() != nil)
    #expect(connection == nil && client.server.services.openContexts == 0)
  }

  @Test("input that arrives while a drain's GOAWAY is written is parsed afterward")
  func inputDuringWrite() throws {
    _ = client.server.connections.values.first?.drain(isOverdue: false)
    let ping = try client.exchange().last?.payload ?? []
    let payload = RawHTTP2Client.bytes(UInt64(77))
    client.socket.inputDuringFlush = ByteBuffer(bytes: [0, 0, 8, 6, 0, 0, 0, 0, 0] + payload)
    client.add(.ping, ping, flags: 1)
    let frames = try client.exchange()
    #expect(frames.map(\.type) == [.goAway, .ping])
    #expect(frames.last?.payload == payload)
  }

  @Test("a long status message is cut")
  func longMessage() throws {
    let response = try EmbeddedGRPCConnection().call("/" + String(repeating: "x", count: 9000), [])
    #expect(response.grpcMessage?.count == Limits.statusMessageBytes)
  }

  @Test("a connection beyond the limit serves only health checks")
  func healthOnly() throws {
    let client = try RawHTTP2Client(isHealthOnly: true)
    client.call("/etcdserverpb.KV/Put", [10, 1, 107])
    var block = ByteBuffer(bytes: try client.exchange().flatMap(\.payload))
    var decoder = HPACKDecoder(allocator: ByteBufferAllocator())
    #expect(try decoder.decodeHeaders(from: &block).first(name: "grpc-status") == "14")
    client.call()
    #expect(try client.exchange().contains { $0.type == .data })
  }
}
