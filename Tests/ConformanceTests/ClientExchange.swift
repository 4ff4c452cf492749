import Foundation
import NIOConcurrencyHelpers
import NIOCore
import NIOHPACK
import NIOHTTP1
import NIOHTTP2

/// An error response of any protocol.
struct ResponseError: Error {
  /// The HTTP status; 200 over gRPC.
  let status: Int
  /// The error code of /v1, or the number of a gRPC status.
  let code: String
  let message: String

  /// Whether a leader change can cause this error.
  var isTransient: Bool { (502...504).contains(status) || code == "14" }
}

struct PollTimeoutError: Error {
  let condition: String
}

/// Polls until `probe` returns a value.
func poll<Value>(
  _ condition: @autoclosure () -> String, within limit: Duration = .seconds(20),
  _ probe: () async throws -> Value?
) async throws -> Value {
  let deadline = ContinuousClock.now + limit
  var interval = Duration.milliseconds(1)
  while true {
    if let value = try await probe() { return value }
    guard .now < deadline else { throw PollTimeoutError(condition: condition()) }
    try await Task.sleep(for: interval)
    interval = min(interval * 1.5, .milliseconds(25))
  }
}

/// Polls until `probe` returns true.
func eventually(
  _ condition: @autoclosure () -> String, _ probe: () async throws -> Bool
) async throws {
  _ = try await poll(condition()) { try await probe() ? true : nil }
}

/// The part of a response that has been received so far.
struct BufferedResponse: Sendable {
  var status = 0
  /// Headers and trailers, keyed by lowercase name.
  var headers: [String: String] = [:]
  var body: [UInt8] = []
  var isComplete = false

  var json: JSON { JSON(body) }
  var text: String { String(decoding: body, as: UTF8.self) }

  var rejection: ResponseError? {
    if let code = headers["grpc-status"], code != "0" {
      let message = headers["grpc-message"]?.removingPercentEncoding ?? ""
      return ResponseError(status: status, code: code, message: message)
    }
    guard status >= 400, isComplete else { return nil }
    let json = json
    guard json.code == .null else {
      return ResponseError(status: status, code: "\(json.code.int)", message: json.message.text)
    }
    return ResponseError(status: status, code: json.error.code.text, message: text)
  }

  mutating func takeLine() -> [UInt8]? {
    guard status == 200, let end = body.firstIndex(of: 10) else { return nil }
    defer { body.removeFirst(end + 1) }
    return Array(body[..<end])
  }

  /// The next length-prefixed gRPC message.
  mutating func takeMessage() -> [UInt8]? {
    guard body.count >= 5 else { return nil }
    let end = 5 + body[1..<5].reduce(0) { $0 << 8 | Int($1) }
    guard body.count >= end else { return nil }
    defer { body.removeFirst(end) }
    return Array(body[5..<end])
  }
}

/// An HTTP/1.1 connection or an HTTP/2 stream, and its current response.
struct ClientExchange: Sendable {
  let channel: any Channel
  let reply: NIOLockedValueBox<BufferedResponse>
  var request = ""

  /// Waits until `take` returns a value. Closes the channel on failure or cancellation.
  func wait<Value>(
    within limit: Duration = .seconds(20), _ take: (inout BufferedResponse) -> Value?
  ) async throws -> Value {
    do {
      return try await poll("a response to \(request)", within: limit) {
        let isOpen = channel.isActive
        return try reply.withLockedValue { reply in
          if let value = take(&reply) { return value }
          guard reply.isComplete || !isOpen else { return nil }
          throw reply.rejection
            ?? ResponseError(
              status: reply.status, code: "closed", message: "\(request) ended early")
        }
      }
    } catch {
      close()
      throw error
    }
  }

  func complete() async throws -> BufferedResponse { try await wait { $0.isComplete ? $0 : nil } }

  func send(message: [UInt8], isLast: Bool) {
    var buffer = ByteBuffer(bytes: [0])
    buffer.writeInteger(UInt32(message.count))
    buffer.writeBytes(message)
    let data = HTTP2Frame.FramePayload.Data(data: .byteBuffer(buffer), endStream: isLast)
    channel.writeAndFlush(HTTP2Frame.FramePayload.data(data), promise: nil)
  }

  func close() { channel.close(promise: nil) }
}

final class HTTP1ResponseCollector: ChannelInboundHandler {
  typealias InboundIn = HTTPClientResponsePart
  private let reply: NIOLockedValueBox<BufferedResponse>

  init(_ reply: NIOLockedValueBox<BufferedResponse>) { self.reply = reply }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    reply.withLockedValue { reply in
      switch unwrapInboundIn(data) {
      case .head(let head):
        reply.status = Int(head.status.code)
        for (name, value) in head.headers { reply.headers[name.lowercased()] = value }
      case .body(let buffer): reply.body += buffer.readableBytesView
      case .end: reply.isComplete = true
      }
    }
  }
}

final class HTTP2ResponseCollector: ChannelInboundHandler {
  typealias InboundIn = HTTP2Frame.FramePayload
  private let reply: NIOLockedValueBox<BufferedResponse>

  init(_ reply: NIOLockedValueBox<BufferedResponse>) { self.reply = reply }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    reply.withLockedValue { reply in
      switch unwrapInboundIn(data) {
      case .headers(let frame):
        for (name, value, _) in frame.headers { reply.headers[name] = value }
        reply.status = reply.headers[":status"].flatMap { Int($0) } ?? 0
        reply.isComplete = frame.endStream
      case .data(let frame):
        if case .byteBuffer(let buffer) = frame.data { reply.body += buffer.readableBytesView }
      default: break
      }
    }
  }
}
