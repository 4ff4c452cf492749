internal import BinaryCodec
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
import NameResolution

/// A streaming HTTP response on a dedicated connection, read line by line with backpressure.
final class HTTPLineStream: Sendable {
  private let channel: any Channel
  private let lines: NIOLoopBound<HTTPLineStreamHandler>

  private init(_ channel: any Channel, _ lines: NIOLoopBound<HTTPLineStreamHandler>) {
    self.channel = channel
    self.lines = lines
  }

  deinit { close() }

  /// Connects, sends the request, and returns once the response head has arrived.
  ///
  /// - Parameters:
  ///   - target: path and query.
  ///   - body: if not empty, the request is a POST.
  ///   - timeout: how long the server may send nothing before the connection counts as lost.
  static func open(
    _ target: String, body: Bytes = [], at endpoint: Endpoint, on group: any EventLoopGroup,
    connectTimeout: Duration, timeout: Duration, encryption: TLSConnector,
    authorization: String? = nil
  ) async throws(RequestAttemptError) -> HTTPLineStream {
    let loop = group.next()
    let headPromise = loop.makePromise(of: HTTPReply.self)
    do {
      // Look up the channel handler on the event loop, not after the `await`. A short reply could
      // complete, and the handler could be removed from the pipeline, before this task resumes.
      let stream = try await loop.flatSubmit {
        ClientBootstrap(group: loop)
          .connectTimeout(TimeAmount(connectTimeout))
          .channelOption(ChannelOptions.autoRead, value: false)
          .channelInitializer { channel in
            channel.eventLoop.makeCompletedFuture {
              try encryption.add(to: channel, toward: endpoint)
              let pipeline = channel.pipeline.syncOperations
              try pipeline.addHTTPClientHandlers()
              try pipeline.addHandler(IdleStateHandler(readTimeout: TimeAmount(timeout)))
              try pipeline.addHandler(
                HTTPLineStreamHandler(
                  target, body, host: endpoint.description, authorization, headPromise))
            }
          }
          .resolving(endpoint.host, port: endpoint.port, on: loop)
          .connect(host: endpoint.host, port: Int(endpoint.port))
          .flatMapThrowing { channel in
            let handler = try channel.pipeline.syncOperations.handler(
              type: HTTPLineStreamHandler.self)
            return HTTPLineStream(channel, NIOLoopBound(handler, eventLoop: channel.eventLoop))
          }
      }.get()
      let head = try await stream.closingOnCancellation { try await headPromise.futureResult.get() }
      guard head.status == 200 else {
        let isEtcdAPI = target.hasPrefix("/v3/")
        throw RequestAttemptError(errorReply: head, at: endpoint, isEtcdAPI: isEtcdAPI)
      }
      return stream
    } catch let failure as RequestAttemptError {
      throw failure
    } catch let failure as HTTPTransportError {
      throw RequestAttemptError(failure, at: endpoint)
    } catch {
      headPromise.fail(error)
      throw RequestAttemptError(
        .notSent("cannot connect to \(endpoint): \(error.shortDescription)", cause: error.tlsCause),
        at: endpoint)
    }
  }

  /// Returns the next line without its newline, or nil at the end of the response.
  func next() async throws(HTTPTransportError) -> [UInt8]? {
    let lines = lines
    do {
      return try await closingOnCancellation {
        try await lines.eventLoop.flatSubmit { lines.value.next() }.get()
      }
    } catch let failure as HTTPTransportError {
      throw failure
    } catch {
      throw .lost(error.shortDescription, cause: error.tlsCause)
    }
  }

  func close() { channel.close(promise: nil) }

  /// Runs `body`, closing the stream if the task is canceled so that a pending read ends
  /// immediately.
  private func closingOnCancellation<Value: Sendable>(
    _ body: () async throws -> Value
  ) async throws -> Value {
    try await withTaskCancellationHandler(operation: body) { close() }
  }
}
