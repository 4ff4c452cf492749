internal import BinaryCodec
internal import ClientProtocol
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
import NameResolution
internal import RaftTypes

/// A snapshot download on a dedicated connection. It is streamed with backpressure because it may
/// be far larger than memory.
struct SnapshotStream {
  private typealias HTTPChannel = NIOAsyncChannel<HTTPClientResponsePart, HTTPClientRequestPart>
  private typealias Inbound = NIOAsyncChannelInboundStream<HTTPClientResponsePart>

  let endpoint: Endpoint
  let target: String
  /// The byte offset in the snapshot file at which the download starts.
  let offset: UInt64
  let connectTimeout: Duration
  /// The download fails if the server sends no data for this long.
  let timeout: Duration
  let encryption: TLSConnector
  let authorization: String?

  /// Passes each chunk to `consume`, in order. Throws `ClientError`, or the error from `consume`.
  func run(_ consume: (SnapshotPart) async throws -> Void) async throws {
    let exchange = try await connect()
    var head = HTTPRequestHead(
      version: .http1_1, method: .GET, uri: target,
      headers: ["Host": endpoint.description, "Connection": "close"])
    if let authorization { head.headers.add(name: "Authorization", value: authorization) }
    let request = head
    try await exchange.executeThenClose { inbound, outbound in
      var parts = inbound.makeAsyncIterator()
      do {
        // The server can respond to the head and close the connection before a second write.
        try await outbound.write(contentsOf: [.head(request), .end(nil)])
      } catch {
        throw lost(error.shortDescription)
      }
      try await receive(&parts, consume)
    }
  }

  private func connect() async throws(ClientError) -> HTTPChannel {
    do {
      return try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
        .connectTimeout(TimeAmount(connectTimeout))
        .resolving(
          endpoint.host, port: endpoint.port, on: MultiThreadedEventLoopGroup.singleton.any()
        )
        .connect(host: endpoint.host, port: Int(endpoint.port)) { channel in
          channel.eventLoop.makeCompletedFuture {
            try encryption.add(to: channel, toward: endpoint)
            let pipeline = channel.pipeline.syncOperations
            try pipeline.addHTTPClientHandlers()
            try pipeline.addHandler(IdleStateHandler(readTimeout: TimeAmount(timeout)))
            try pipeline.addHandler(CloseOnIdleHandler())
            return try HTTPChannel(wrappingChannelSynchronously: channel)
          }
        }
    } catch {
      throw ClientError(
        .connectionLost, "cannot connect to \(endpoint): \(error.shortDescription)",
        outcome: .notApplied, retryable: true)
    }
  }

  private func receive(
    _ parts: inout Inbound.AsyncIterator, _ consume: (SnapshotPart) async throws -> Void
  ) async throws {
    guard case .head(let head)? = try await next(&parts) else {
      throw lost("the server sent no response")
    }
    guard head.status == .ok else { throw try await rejection(head, &parts) }
    let number = { (name: String) in head.headers.first(name: name).flatMap { UInt64($0) } }
    guard let term = number("x-snapshot-term"), let index = number("x-snapshot-index"),
      let size = number("x-snapshot-size")
    else {
      throw lost(
        "the response does not identify the snapshot (missing or invalid X-Snapshot headers)")
    }
    let position = LogPosition(term: Term(term), index: LogIndex(index))
    var reached = offset
    while case .body(let bytes)? = try await next(&parts) {
      let part = SnapshotPart(
        position: position, size: size, offset: reached, bytes: Bytes(bytes.readableBytesView))
      reached += UInt64(part.bytes.count)
      guard reached <= size else {
        throw lost("the server sent more than the announced \(size) bytes")
      }
      try await consume(part)
    }
    guard reached == size else {
      throw lost("the download stopped after \(reached) of \(size) bytes")
    }
  }

  private func next(
    _ parts: inout Inbound.AsyncIterator
  ) async throws(ClientError) -> HTTPClientResponsePart? {
    do { return try await parts.next() } catch { throw lost(error.shortDescription) }
  }

  private func rejection(
    _ head: HTTPResponseHead, _ parts: inout Inbound.AsyncIterator
  ) async throws(ClientError) -> ClientError {
    var body: [UInt8] = []
    while case .body(let bytes)? = try await next(&parts), body.count < Limits.errorBytes {
      body.append(contentsOf: bytes.readableBytesView)
    }
    let reply = HTTPReply(status: Int(head.status.code), body: body)
    return RequestAttemptError(errorReply: reply, at: endpoint).error
  }

  private func lost(_ reason: String) -> ClientError {
    ClientError(
      .connectionLost, "\(endpoint): \(reason)", outcome: .notApplied, retryable: true)
  }
}

/// Closes the connection on an idle timeout, which ends the reader's stream.
private final class CloseOnIdleHandler: ChannelInboundHandler {
  typealias InboundIn = HTTPClientResponsePart

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if event is IdleStateHandler.IdleStateEvent { context.close(promise: nil) }
    context.fireUserInboundEventTriggered(event)
  }
}
