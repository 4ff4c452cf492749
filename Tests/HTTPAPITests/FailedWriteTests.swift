import BinaryCodec
import ClientProtocol
import ClientServices
import Determinism
import NIOCore
import NIOEmbedded
import NIOPosix
import RaftTypes
import Synchronization
import Testing

@testable import HTTPAPI

@Suite("Connections that break", .timeLimit(.minutes(2)))
struct FailedWriteTests {
  private static let get = "GET /v1/kv/a?raw HTTP/1.1\r\nHost: localhost\r\n\r\n"
  private static let put = "PUT /v1/kv/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\nx"
  /// Large enough to be sent at once, from within the call that produces it.
  private static let large = ClientReply.Body.found([
    .example("a", [UInt8](repeating: 7, count: 70_000)[...])
  ])

  /// Fails the next flush as NIO does: it delivers the remaining input, then closes the channel.
  private final class FailingSocket: ChannelOutboundHandler {
    typealias OutboundIn = ByteBuffer
    private var input: String?

    init(_ input: String, on http: EmbeddedHTTPConnection) throws {
      self.input = input
      try http.channel.pipeline.syncOperations.addHandler(self, position: .first)
    }

    func flush(context: ChannelHandlerContext) {
      guard let input = input.take() else { return }
      context.fireChannelRead(NIOAny(ByteBuffer(string: input)))
      context.fireUserInboundEventTriggered(ChannelEvent.inputClosed)
      context.close(promise: nil)
      context.fireChannelInactive()
    }
  }

  @Test("input that a failed write delivers is not run ahead of earlier input")
  func inputDuringWrite() throws {
    let http = try EmbeddedHTTPConnection()
    http.node.response = Self.large
    _ = try FailingSocket(Self.put, on: http)
    try http.send(Self.get + Self.get)
    #expect(http.server.metrics.responses[200] == 1 && http.server.metrics.responses[500] == 0)
    #expect(http.server.metrics.connections == 0 && http.server.metrics.bufferedBytes == 0)
  }

  @Test("a write may fail between a request's head and its end, when a delayed rejection is sent")
  func inputDuringRejection() throws {
    var limits = Limits()
    (limits.inFlight, limits.rejectionRate) = (0, 0)
    let http = try EmbeddedHTTPConnection(FakeNode(), limits)
    _ = try FailingSocket(Self.put, on: http)
    try http.send(String(repeating: Self.put, count: 500))
    #expect(http.server.metrics.connections == 0 && http.server.metrics.bufferedBytes == 0)
  }

  @Test("input that a failed write delivers is not taken for the start of a connection")
  func inputDuringDetection() throws {
    let first = try EmbeddedHTTPConnection()
    first.server.security = BackloggedTLS()
    first.node.response = Self.large
    let http = try first.openAnother()
    let connection = try #require(http.listener.connections.values.first)
    _ = try FailingSocket("\u{16}", on: http)
    try http.send(Self.get)
    #expect(!connection.isEncrypted)
  }

  // MARK: Real sockets

  private static let padding = String(repeating: "p", count: 200)
  private static let requests = [
    get, get, get, put, put, "GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n",
    "GET /missing HTTP/1.1\r\nHost: localhost\r\nX-Padding: \(padding)\r\n\r\n",
    "GET /v1/status HTTP/1.1\r\nHost: localhost\r\n\r\n",
    "OPTIONS * HTTP/1.1\r\nHost: localhost\r\n\r\n",
    "PUT /v1/kv/a HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\n"
      + "Transfer-Encoding: chunked\r\n\r\n2\r\nxy\r\n0\r\n\r\n",
  ]
  private static let rareRequests = [
    "GET /v1/watch HTTP/1.1\r\nHost: localhost\r\n\r\n",
    "GET /v1/kv/a?after=1 HTTP/1.1\r\nHost: localhost\r\n\r\n",
    "GET /livez HTTP/1.0\r\n\r\n", "not HTTP\r\n",
  ]

  /// Pipelined requests, cut off at a random byte. They fit into the socket's buffers.
  private static func input(_ random: inout SeededRandom) -> String {
    let text = (0..<500).map { _ in
      let choices = random.chance(1, in: 400) ? rareRequests : requests
      return choices[Int(random.below(UInt64(choices.count)))]
    }.joined()
    let length = Int(random.below(UInt64(text.utf8.count)))
    return String(decoding: text.utf8.prefix(length), as: UTF8.self)
  }

  private final class Client: Sendable {
    let socket: LoopbackClient
    /// For each read that NIO delivered from within another, the bytes that the server took.
    let nestedReads = Mutex<[UInt64]>([])

    init(_ address: SocketAddress) throws { socket = try LoopbackClient(address) }
  }

  /// Resets the client once the server has read from it `reads` times. The next write then fails
  /// while input remains in the socket.
  private final class ResetDuringRead: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    private let client: Client
    private let server: HTTPServer
    private var reads: Int
    private var depth = 0

    init(_ client: Client, _ server: HTTPServer, after reads: Int) {
      (self.client, self.server, self.reads) = (client, server, reads)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      reads -= 1
      if reads == 0 { client.socket.reset() }
      let before = server.metrics.receivedBytes
      depth += 1
      context.fireChannelRead(data)
      depth -= 1
      let taken = server.metrics.receivedBytes - before
      if depth > 0 { client.nestedReads.withLock { $0.append(taken) } }
    }
  }

  @Test("pipelining clients that close at random points leave nothing behind", arguments: 1...4)
  func randomCloses(seed: Int) async throws {
    var random = SeededRandom(seed: UInt64(seed))
    var limits = Limits()
    // An overloaded server sends a delayed rejection in the middle of the next request.
    (limits.inFlight, limits.rejectionRate) = (seed % 2 == 0 ? 8 : 0, 0)
    let server = try await LoopbackServer(limits)
    let address = try await server.listen()
    var nestedReads: [UInt64] = []
    for _ in 0..<25 {
      let client = try Client(address)
      while try await server.connectionCount == 0 { await Task.yield() }
      let (input, repliesAtOnce) = (Self.input(&random), random.chance(1, in: 2))
      let (halfCloses, resetStep) = (random.chance(1, in: 3), Int(random.below(8)) - 3)
      // The client runs on the server's event loop, so that the seed decides what the server finds.
      var step = 0
      while try await server.collect({ [step] http in
        guard let node = http.port as? FakeNode else { return false }
        if step == 0 {
          node.response = repliesAtOnce ? Self.large : nil
          for connection in http.listeners.flatMap(\.connections.values) {
            let handler = ResetDuringRead(client, http, after: -resetStep)
            try? connection.context?.pipeline.syncOperations.addHandler(handler, position: .first)
          }
          client.socket.send(input)
          if halfCloses { client.socket.closeOutput() }
        }
        if step == (resetStep < 0 ? 50 : resetStep) { client.socket.reset() }
        while !node.pendingCalls.isEmpty {
          node.reply(Self.large, to: step % node.pendingCalls.count)
        }
        return http.connectionCount > 0
      }) == [true] {
        step += 1
      }
      let held = try await server.collect {
        [
          $0.metrics.bufferedBytes, $0.metrics.unsentBytes, $0.metrics.inFlight,
          $0.services.openContexts,
        ]
      }
      try #require(held == [[0, 0, 0, 0]])
      nestedReads += client.nestedReads.withLock { $0 }
    }
    #expect(nestedReads.allSatisfy { $0 == 0 })
    // Rejections alone are too short to be sent from within a read.
    #expect(limits.inFlight == 0 || !nestedReads.isEmpty)
    try await server.drain()
  }
}
