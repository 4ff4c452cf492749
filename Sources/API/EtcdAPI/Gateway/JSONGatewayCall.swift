package import BinaryCodec
internal import ClientConnections
internal import JSONText
internal import NIOCore

/// A call made through etcd's JSON gateway. The HTTP server pulls each response chunk after the
/// client has accepted the previous one.
package final class JSONGatewayCall {
  /// A part of the HTTP response to a JSON gateway call.
  package enum ResponsePart {
    /// An entire non-streamed response, with its HTTP status.
    case complete(status: Int, Bytes)
    /// One line of a streamed response, or a part of a large document.
    case line(Bytes)
    case end(Bytes)
  }

  private let method: RPCMethod
  private var call: ActiveRPC?
  private var chunks = CircularBuffer<(chunk: ResponsePart, taken: (() -> Void)?)>(
    initialCapacity: 2)
  /// The `onSent` callback of the chunk that the HTTP server is writing. It runs when the next
  /// chunk is requested, so that an unread chunk keeps its memory reservation.
  private var onWritten: (() -> Void)?
  private var consumer: ((ResponsePart) -> Void)?
  private var hasResponded = false
  /// Whether a response was sent in parts, so that even a unary call must end with `.end`.
  private var isChunked = false
  private var isFinished = false
  /// Whether `interrupt` has ended the call, which the client can safely repeat.
  package private(set) var wasInterrupted = false

  private let server: EtcdServer
  private var memory: ResponseMemory?
  /// The large message that is being converted to JSON, a chunk at a time.
  private var large: (transcoder: ProtobufJSONTranscoder, onSent: (() -> Void)?)?
  /// Sends and the end of the call, postponed until the `large` message has been converted.
  private var deferred = CircularBuffer<() -> Void>()

  init(_ method: RPCMethod, on server: EtcdServer) {
    self.method = method
    self.server = server
  }

  /// Whether the response continues until the client disconnects.
  package var isStreaming: Bool { call?.isLongLived ?? false }

  /// - Parameter body: One JSON document, or several for a client-streaming method.
  func begin(_ body: Bytes, _ open: (any RPCResponseSink) throws(GRPCStatus) -> ActiveRPC) {
    let call: ActiveRPC
    do throws(GRPCStatus) { call = try open(self) } catch { return end(error) }
    if !isFinished { self.call = call }
    do {
      // A unary call is rejected at its second message. A stream acts on each message at once, so
      // the whole body is checked first.
      let count = method.isUnary ? 2 : try Self.countDocuments(in: body)
      var json = JSONScanner(body)
      if json.isAtEnd() { call.receive([]) }
      for _ in 0..<count where !isFinished && !json.isAtEnd() {
        call.receive(try method.request.message(from: &json)[...])
      }
    } catch {
      end(error as? GRPCStatus ?? GRPCStatus(.invalidArgument, "\(error)"))
      return call.stop()
    }
    call.inputEnded()
  }

  private static func countDocuments(in body: Bytes) throws -> Int {
    var (json, count) = (JSONScanner(body), 0)
    while !json.isAtEnd() {
      guard count < Limits.gatewayMessages else {
        throw GRPCStatus(
          .invalidArgument, "the body has more than \(count) messages; send several requests")
      }
      try json.skipValue()
      count += 1
    }
    return count
  }

  /// Requests the next chunk. `completion` is called exactly once, unless `stop` is called first.
  package func next(_ completion: @escaping (ResponsePart) -> Void) {
    consumer = completion
    let onWritten = onWritten.take()
    deliverNextChunk()
    onWritten?()
  }

  /// Makes a stream or a wait end soon, because the connection is being drained.
  package func interrupt() { call?.interrupt() }

  /// Cancels the call and releases its memory reservations.
  package func stop() {
    consumer = nil
    isFinished = true
    call?.stop()
    (call, onWritten, large, deferred) = (nil, nil, nil, [])
    chunks.removeAll(keepingCapacity: true)
    memory.take()?.release()
  }

  private func deliverNextChunk() {
    guard let completion = consumer, !chunks.isEmpty else { return }
    consumer = nil
    let (chunk, onSent) = chunks.removeFirst()
    onWritten = onSent
    completion(chunk)
  }

  private func add(_ chunk: ResponsePart, onSent: (() -> Void)? = nil) {
    chunks.append((chunk, onSent))
    deliverNextChunk()
  }
}

extension JSONGatewayCall: RPCResponseSink {
  func send(_ message: [UInt8], onSent: (() -> Void)?) {
    send(ProtobufWriter(encoded: message), onSent: onSent)
  }

  func send(_ message: ProtobufWriter, onSent: (() -> Void)?) {
    guard !isFinished else { return }
    guard large == nil else { return deferred.append { self.send(message, onSent: onSent) } }
    var transcoder = ProtobufJSONTranscoder(message, method.response, isLine: !method.isUnary)
    guard message.size <= Limits.chunkBytes else {
      large = (transcoder, onSent)
      return scheduleChunk()
    }
    do throws(GRPCStatus) {
      let bytes = try transcoder.next(limit: .max)
      hasResponded = true
      add(method.isUnary ? .complete(status: 200, bytes) : .line(bytes), onSent: onSent)
    } catch {
      end(error)
    }
  }

  private func scheduleChunk() { server.chunkScheduler.add(convertChunk) }

  /// - Returns: The number of bytes produced.
  private func convertChunk() -> Int {
    guard var current = large.take() else { return 0 }
    do throws(GRPCStatus) {
      let bytes = try current.transcoder.next(
        limit: method.isUnary ? Limits.chunkBytes : Limits.gatewayLineBytes)
      (hasResponded, isChunked) = (true, true)
      if current.transcoder.isFinished {
        add(.line(bytes), onSent: current.onSent)
        while large == nil, let step = deferred.popFirst() { step() }
      } else {
        large = current
        add(.line(bytes), onSent: scheduleChunk)
      }
      return bytes.count
    } catch {
      end(error)
      return 0
    }
  }

  func admits(_ call: ActiveRPC) -> Bool {
    server.group.pendingCalls.admits(1, for: call.account, isUrgent: call.method.isUrgent)
  }

  func reserve(_ bytes: Int, _ body: @escaping () -> Void) {
    guard !isFinished else { return }
    guard memory == nil else { return body() }
    let memory = ResponseMemory(
      server.group.responses, call?.account ?? server.unknownClient.account)
    self.memory = memory
    memory.reserve(bytes, on: server.loop, body)
  }

  func abort() {
    (chunks, large, deferred) = ([], nil, [])
    end(GRPCStatus(.unavailable, "the client is not reading responses fast enough"))
  }

  func end(_ status: GRPCStatus) {
    guard !isFinished else { return }
    guard large == nil else { return deferred.append { self.end(status) } }
    isFinished = true
    call = nil
    wasInterrupted = status == .interrupted || (status == .stopped && !method.isUnary)
    if method.isUnary, hasResponded, !isChunked { return }
    guard status != .ok else { return add(.end([])) }
    guard hasResponded else { return add(.complete(status: status.httpStatus, status.document)) }
    var json = JSONWriter()
    json.beginObject()
    json.name("error")
    json.value(document: status.document)
    json.endObject()
    add(.end(json.bytes[...] + "\n".utf8))
  }
}

extension GRPCStatus {
  /// The JSON error body. Old clients read `error`, and newer ones read `message`.
  var document: Bytes {
    var json = JSONWriter()
    json.beginObject()
    json.member("error", message)
    json.member("code", UInt64(code.rawValue))
    json.member("message", message)
    json.endObject()
    return json.bytes[...]
  }

  var httpStatus: Int {
    switch code {
    case .ok: 200
    case .cancelled: 499
    case .invalidArgument, .failedPrecondition, .outOfRange: 400
    case .deadlineExceeded: 504
    case .notFound: 404
    case .aborted: 409
    case .permissionDenied: 403
    case .unauthenticated: 401
    case .resourceExhausted: 429
    case .unimplemented: 501
    case .unavailable: 503
    case .unknown, .internalError: 500
    }
  }
}
