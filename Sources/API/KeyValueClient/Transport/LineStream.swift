internal import BinaryCodec
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix

/// A reply that goes on for as long as the server has something to say, over a connection of its
/// own: line by line, read no faster than its lines are taken.
final class LineStream: Sendable {
  private let channel: any Channel
  private let lines: NIOLoopBound<LineHandler>

  private init(_ channel: any Channel, _ lines: NIOLoopBound<LineHandler>) {
    self.channel = channel
    self.lines = lines
  }

  deinit { close() }

  /// Connects, asks, and returns when the server has begun to answer.
  ///
  /// - Parameters:
  ///   - target: path and query.
  ///   - body: if there is one, it is posted.
  ///   - patience: how long the server may say nothing before the connection counts as lost.
  static func open(
    _ target: String, body: Bytes = [], at endpoint: Endpoint, on group: any EventLoopGroup,
    connectTimeout: Duration, patience: Duration, encryption: Encryption,
    authorization: String? = nil
  ) async throws(AttemptFailure) -> LineStream {
    let loop = group.next()
    let begun = loop.makePromise(of: HTTPReply.self)
    do {
      // On the loop: a short reply could be over, and its handler gone, before this task looks.
      let stream = try await loop.flatSubmit {
        ClientBootstrap(group: loop)
          .connectTimeout(TimeAmount(connectTimeout))
          .channelOption(ChannelOptions.autoRead, value: false)
          .channelInitializer { channel in
            channel.eventLoop.makeCompletedFuture {
              try encryption.add(to: channel, toward: endpoint)
              let pipeline = channel.pipeline.syncOperations
              try pipeline.addHTTPClientHandlers()
              try pipeline.addHandler(IdleStateHandler(readTimeout: TimeAmount(patience)))
              try pipeline.addHandler(
                LineHandler(target, body, host: endpoint.description, authorization, begun))
            }
          }
          .connect(host: endpoint.host, port: Int(endpoint.port))
          .flatMapThrowing { channel in
            let handler = try channel.pipeline.syncOperations.handler(type: LineHandler.self)
            return LineStream(channel, NIOLoopBound(handler, eventLoop: channel.eventLoop))
          }
      }.get()
      let head = try await stream.uncancelled { try await begun.futureResult.get() }
      guard head.status == 200 else { throw AttemptFailure(refused: head, at: endpoint) }
      return stream
    } catch let failure as AttemptFailure {
      throw failure
    } catch let failure as ExchangeFailure {
      throw AttemptFailure(failure, at: endpoint)
    } catch {
      begun.fail(error)
      throw AttemptFailure(
        .notSent("cannot connect to \(endpoint): \(error.inFewWords)", cause: error.tlsCause),
        at: endpoint)
    }
  }

  /// The next line, without its end; nil when the server has said everything.
  func next() async throws(ExchangeFailure) -> [UInt8]? {
    let lines = lines
    do {
      return try await uncancelled {
        try await lines.eventLoop.flatSubmit { lines.value.next() }.get()
      }
    } catch let failure as ExchangeFailure {
      throw failure
    } catch {
      throw .lost(error.inFewWords, cause: error.tlsCause)
    }
  }

  func close() { channel.close(promise: nil) }

  /// A task that is cancelled hears at once that nothing more comes.
  private func uncancelled<Value: Sendable>(
    _ body: () async throws -> Value
  ) async throws -> Value {
    try await withTaskCancellationHandler(operation: body) { close() }
  }
}
