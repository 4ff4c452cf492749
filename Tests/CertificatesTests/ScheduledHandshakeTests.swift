import Foundation
import NIOCore
import NIOEmbedded
import NIOSSL
import Testing

@testable import Certificates

@Suite("A handshake that waits for the scheduler")
struct ScheduledHandshakeTests {
  private final class Recorder: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer
    var events: [String] = []
    var reads = 0

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      events.append(String(buffer: unwrapInboundIn(data)))
      context.fireChannelRead(data)
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
      if event as? ChannelEvent == .inputClosed { events.append("end") }
      context.fireUserInboundEventTriggered(event)
    }

    func read(context: ChannelHandlerContext) {
      reads += 1
      context.read()
    }
  }

  private struct Connection {
    let harness = SchedulerHarness()
    let socket = Recorder()
    let application = Recorder()
    let client: EmbeddedChannel
    let server: EmbeddedChannel
    let handler: ScheduledHandshakeHandler

    init(
      _ mode: TLSOptions.ClientAuthMode = .optional, name: String? = nil, request: String = "get"
    )
      throws
    {
      let ca = try CertificateAuthority(at: Date())
      var certificates: NodeCertificates?
      try TemporaryDirectory.use { data in
        let directory = CertificateDirectory(in: data)
        try directory.write(ca, for: .node(1, since: 0), hosts: [], at: Date())
        certificates = try NodeCertificates(
          TLSOptions(directory: directory, node: 1, hosts: [], clientAuth: mode), at: Date())
      }
      handler = try #require(certificates)
        .makeClientPortHandler(named: "tls", scheduler: harness.scheduler)
      server = EmbeddedChannel(handlers: [socket, handler, application], loop: harness.loop)
      var settings = TLSConfiguration.makeClientConfiguration()
      (settings.certificateVerification, settings.trustRoots) = (.none, .certificates([]))
      let (chain, key) = try ca.issue(to: .user("ann"), hosts: [], at: Date()).sources()
      (settings.certificateChain, settings.privateKey) = (chain, key)
      client = EmbeddedChannel(
        handler: try NIOSSLClientHandler(
          context: NIOSSLContext(configuration: settings), serverHostname: name))
      for channel in [server, client] {
        channel.connect(to: try SocketAddress(ipAddress: "127.0.0.1", port: 1), promise: nil)
      }
      client.writeAndFlush(ByteBuffer(string: request), promise: nil)
    }

    var hasTLS: Bool { (try? server.pipeline.syncOperations.context(name: "tls")) != nil }

    /// Delivers the server's pending output, and then the client's in fragments.
    func exchange() throws {
      while let bytes = try server.readOutbound(as: ByteBuffer.self) {
        try client.writeInbound(bytes)
      }
      while var bytes = try client.readOutbound(as: ByteBuffer.self) {
        while let part = bytes.readSlice(length: max(1, min(100, bytes.readableBytes))) {
          try server.writeInbound(part)
        }
      }
    }

    /// Leaves the client's second flight and its request in the queue.
    func queueRequest() throws {
      try exchange()
      harness.exhaust()
      try exchange()
    }
  }

  @Test("both flights wait, and later requests do not")
  func flights() throws {
    let connection = try Connection()
    var reports: [Bool] = []
    connection.handler.onQueueChange = { reports.append($0.isQueued) }
    connection.harness.exhaust()
    try connection.exchange()
    #expect(connection.handler.isQueued && !connection.hasTLS)
    connection.harness.settle()
    connection.harness.exhaust()
    try connection.exchange()
    #expect(connection.handler.isQueued && connection.application.events.isEmpty)
    connection.harness.settle()
    connection.harness.exhaust()
    connection.client.writeAndFlush(ByteBuffer(string: "put"), promise: nil)
    try connection.exchange()
    #expect(connection.application.events == ["get", "put"])
    #expect(reports == [true, false, true, false])
  }

  @Test("a handshake that arrives byte by byte stops going before new ones")
  func trickle() throws {
    let connection = try Connection()
    let harness = connection.harness
    try connection.exchange()
    harness.settle()
    try connection.server.writeInbound(ByteBuffer(bytes: [23, 3, 3, 64, 0]))
    let wentFirst = try (0..<20).map { _ in
      var wentFirst = false
      harness.exhaust()
      harness.scheduler.submit(
        SchedulerHarness.Step { wentFirst = !connection.handler.isQueued }, .new)
      try connection.server.writeInbound(ByteBuffer(bytes: [0]))
      harness.settle()
      return wentFirst
    }
    #expect(wentFirst.first == true && wentFirst.last == false)
  }

  @Test(
    "the server name in a fragmented ClientHello selects the context without a further task",
    arguments: [nil, "kv.example", CertificateAuthority.clusterName])
  func serverName(name: String?) throws {
    let connection = try Connection(.no, name: name)
    for _ in 0..<2 { try connection.exchange() }
    #expect(connection.hasTLS && connection.application.events == ["get"])
    let identity = NodeCertificates.identity(on: connection.server)?.identity
    #expect(identity == (name == CertificateAuthority.clusterName ? .user("ann") : nil))
  }

  @Test("a client that leaves or sends too much gets no handshake", arguments: [true, false])
  func skipped(leaves: Bool) throws {
    let connection = try Connection()
    connection.harness.exhaust()
    try connection.exchange()
    if leaves {
      connection.server.pipeline.fireUserInboundEventTriggered(ChannelEvent.inputClosed)
    } else {
      try connection.server.writeInbound(
        ByteBuffer(repeating: 0, count: Limits.queuedHandshakeBytes))
    }
    connection.harness.settle()
    #expect(!connection.server.isActive && !connection.handler.isStarted)
  }

  @Test("a half-close does not overtake a queued request")
  func halfClose() throws {
    let connection = try Connection()
    try connection.queueRequest()
    connection.server.pipeline.fireUserInboundEventTriggered(ChannelEvent.inputClosed)
    connection.harness.settle()
    #expect(connection.application.events == ["get", "end"])
  }

  @Test("a large first request pauses reading while it is queued")
  func backpressure() throws {
    let request = String(repeating: "x", count: 2 * Limits.queuedHandshakeBytes)
    let connection = try Connection(request: request)
    try connection.queueRequest()
    connection.server.read()
    #expect(connection.socket.reads == 0)
    connection.harness.settle()
    #expect(connection.socket.reads == 1 && connection.application.events == [request])
  }
}
