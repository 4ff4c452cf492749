import BinaryCodec
import ClientConnections
import ClientProtocol
import JSONText
import NIOCore
import NIOEmbedded
import RaftTypes
import TestTraits

@testable import HTTPAPI

/// An in-memory connection to a server backed by a fake node. Input passes through the whole
/// pipeline; the test drives the event loop and the clock.
final class EmbeddedHTTPConnection {
  let node: FakeNode
  let server: HTTPServer
  let listener = Listener()
  lazy var listeners = ClientListeners(serving: server)
  let channel: EmbeddedChannel
  let reads = ReadCounter()
  let writeBlocker = WriteBlockingHandler()
  private let loop: EmbeddedEventLoop

  convenience init(
    _ node: FakeNode = FakeNode(), _ limits: Limits = Limits(),
    _ names: AllowedHosts = AllowedHosts()
  ) throws {
    let loop = EmbeddedEventLoop()
    let group = HTTPServerGroup(limits: limits)
    try self.init(node, HTTPServer(on: loop, port: node, group: group, names: names), loop)
  }

  private init(
    _ node: FakeNode, _ server: HTTPServer, _ loop: EmbeddedEventLoop, isLocal: Bool = false,
    from source: String? = nil
  ) throws {
    (self.node, self.server, self.loop) = (node, server, loop)
    server.listeners.append(listener)
    channel = EmbeddedChannel(loop: loop)
    try channel.pipeline.syncOperations.addHandlers(writeBlocker, reads)
    channel.remoteAddress = try source.map { try SocketAddress(ipAddress: $0, port: 1) }
    try server.adopt(channel, by: listener, isLocal: isLocal)
    channel.connect(to: try SocketAddress(ipAddress: "127.0.0.1", port: 1), promise: nil)
  }

  /// Opens another connection to the same server.
  func openAnother(isLocal: Bool = false, from source: String? = nil) throws
    -> EmbeddedHTTPConnection
  {
    try EmbeddedHTTPConnection(node, server, loop, isLocal: isLocal, from: source)
  }

  /// Opens a connection to a new server of the same node.
  func openOnAnotherServer() throws -> EmbeddedHTTPConnection {
    try EmbeddedHTTPConnection(node, HTTPServer(on: loop, port: node, group: server.group), loop)
  }

  deinit { _ = try? channel.finish(acceptAlreadyClosed: true) }

  func send(_ text: String) throws { try send(Array(text.utf8)) }

  func send(_ bytes: [UInt8]) throws {
    FuzzSeeds.record(bytes, for: "http")
    channel.pipeline.fireChannelRead(ByteBuffer(bytes: bytes))
    channel.pipeline.fireChannelReadComplete()
    loop.run()
  }

  /// Half-closes the connection from the client side.
  func closeOutput() {
    channel.pipeline.fireUserInboundEventTriggered(ChannelEvent.inputClosed)
    loop.run()
  }

  /// Sends an HTTP/1.1 request, adding Host and, for a body, Content-Length.
  func request(_ method: String, _ target: String, _ headers: String..., body: [UInt8] = []) throws
  {
    FuzzSeeds.record(body, for: "json")
    var text = "\(method) \(target) HTTP/1.1\r\nHost: quoin\r\n"
    for header in headers { text += header + "\r\n" }
    if !body.isEmpty { text += "Content-Length: \(body.count)\r\n" }
    try send(Array(text.utf8) + Array("\r\n".utf8) + body)
  }

  /// Queues a response streamed from `source`, bypassing request parsing and routing.
  func stream(
    _ source: any StreamingResponseSource, _ delivery: ResponseWriter.DeliveryOptions = .init()
  )
    throws
  {
    guard let connection = listener.connections.values.first else { return }
    connection.exchanges.append(
      HTTPExchange(
        state: .responseReady(.stream(source)), delivery: delivery,
        buffered: BudgetCharge(server.group.bufferedBytes, connection.client.account)))
    connection.writeReadyResponses()
    loop.run()
  }

  func run() { loop.run() }

  func advance(ticks: UInt64) {
    for _ in 0..<ticks { server.sweep() }
    loop.run()
  }

  func advance(_ time: TimeAmount) { loop.advanceTime(by: time) }

  var isOpen: Bool { channel.isActive }

  /// Consumes the buffers that the server has written so far.
  func writes() throws -> [[UInt8]] {
    loop.run()
    var writes: [[UInt8]] = []
    while let buffer = try channel.readOutbound(as: ByteBuffer.self) {
      writes.append(Array(buffer.readableBytesView))
    }
    return writes
  }

  /// Consumes and parses the responses written so far.
  func responses(toHead: Bool = false) throws -> [ParsedResponse] {
    try ParsedResponse.all(in: try writes().flatMap { $0 }, toHead: toHead)
  }

  /// Consumes the responses written so far, and throws unless there is exactly one.
  func response(toHead: Bool = false) throws -> ParsedResponse {
    let all = try responses(toHead: toHead)
    guard let only = all.first, all.count == 1 else {
      throw ResponseReadError.unexpectedCount(all.count)
    }
    return only
  }
}

enum ResponseReadError: Error {
  case unexpectedCount(Int)
  case unreadable(String)
}

/// Counts the reads that reach the socket.
final class ReadCounter: ChannelOutboundHandler {
  typealias OutboundIn = ByteBuffer
  private(set) var count = 0

  func read(context: ChannelHandlerContext) {
    count += 1
    context.read()
  }
}

/// Holds back writes while `isBlocked` is set, to simulate a client that does not read.
final class WriteBlockingHandler: ChannelOutboundHandler {
  typealias OutboundIn = ByteBuffer
  private var pendingWrites: [(data: NIOAny, promise: EventLoopPromise<Void>?)] = []
  private var context: ChannelHandlerContext?

  var isBlocked = false {
    didSet {
      guard !isBlocked else { return }
      let all = pendingWrites
      pendingWrites = []
      for (data, promise) in all { context?.write(data, promise: promise) }
      context?.flush()
    }
  }

  func handlerAdded(context: ChannelHandlerContext) { self.context = context }

  func handlerRemoved(context: ChannelHandlerContext) {
    self.context = nil
    for (_, promise) in pendingWrites { promise?.fail(ChannelError.ioOnClosedChannel) }
    pendingWrites = []
  }

  func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
    if isBlocked {
      pendingWrites.append((data, promise))
    } else {
      context.write(data, promise: promise)
    }
  }
}

struct ParsedResponse {
  let status: Int
  let headers: [String: String]
  let body: [UInt8]

  var text: String { String(decoding: body, as: UTF8.self) }

  /// The string or number at this path of member names in the JSON body; nil when there is none.
  func field(_ path: String...) -> String? {
    var scanner = JSONScanner(body)
    return try? Self.find(path[...], &scanner)
  }

  private static func find(
    _ path: ArraySlice<String>, _ scanner: inout JSONScanner
  ) throws -> String? {
    guard let name = path.first else {
      let text = String(decoding: try scanner.skipValue(), as: UTF8.self)
      return text.hasPrefix("\"") ? String(text.dropFirst().dropLast()) : text
    }
    try scanner.beginObject()
    while let field = try scanner.nextMember() {
      if field == name { return try find(path.dropFirst(), &scanner) }
      try scanner.skipValue()
    }
    return nil
  }

  static func all(in bytes: [UInt8], toHead: Bool) throws -> [ParsedResponse] {
    var rest = bytes[...]
    var found: [ParsedResponse] = []
    while !rest.isEmpty {
      guard let end = rest.indices.first(where: { rest[$0...].starts(with: "\r\n\r\n".utf8) })
      else { throw ResponseReadError.unreadable(String(decoding: rest, as: UTF8.self)) }
      let lines = String(decoding: rest[..<end], as: UTF8.self).split(separator: "\r\n")
      var headers: [String: String] = [:]
      for line in lines.dropFirst() {
        let parts = line.split(separator: ": ", maxSplits: 1)
        headers[parts[0].lowercased()] = parts.count > 1 ? String(parts[1]) : ""
      }
      let length = toHead ? 0 : Int(headers["content-length"] ?? "0") ?? 0
      let start = end + 4
      guard rest.endIndex - start >= length, lines[0].hasPrefix("HTTP/1.1 ") else {
        throw ResponseReadError.unreadable(String(decoding: rest, as: UTF8.self))
      }
      found.append(
        ParsedResponse(
          status: Int(lines[0].split(separator: " ")[1]) ?? 0, headers: headers,
          body: Array(rest[start..<start + length])))
      rest = rest[(start + length)...]
    }
    return found
  }
}
