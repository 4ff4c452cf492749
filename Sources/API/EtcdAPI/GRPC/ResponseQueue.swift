internal import NIOCore

/// The send queue for a gRPC stream's large responses. Smaller responses that follow a large one
/// are queued too, to preserve their order. Each chunk is encoded only after the previous one has
/// been written, so flow control bounds memory use.
final class ResponseQueue {
  private let stream: HTTP2Session.StreamID
  private weak var connection: GRPCConnection?
  private var messages = CircularBuffer<(message: ProtobufWriter, taken: (() -> Void)?)>()
  /// The encoder of the first message, once its encoding has started.
  private var encoder: ChunkedProtobufEncoder?
  /// Whether a chunk is scheduled or being written.
  private var isBusy = false
  private var trailers: HTTP2Headers?
  private var secondsWaited = 0

  init(_ stream: HTTP2Session.StreamID, on connection: GRPCConnection) {
    self.stream = stream
    self.connection = connection
  }

  var isEmpty: Bool { messages.isEmpty }

  func append(_ message: ProtobufWriter, onSent: (() -> Void)?) {
    messages.append((message, onSent))
    schedule()
  }

  /// Sends the trailers after the last message.
  func finish(with trailers: HTTP2Headers) { self.trailers = trailers }

  func cancel() {
    (connection, encoder) = (nil, nil)
    messages.removeAll()
  }

  /// Must be called once per second.
  /// - Returns: Whether the client has stopped reading.
  func isStalled() -> Bool {
    secondsWaited = isBusy ? secondsWaited + 1 : 0
    return secondsWaited >= Limits.secondsUntilStalled
  }

  /// - Returns: The number of bytes written.
  private func writeChunk() -> Int {
    guard let connection, let first = messages.first else { return 0 }
    // Leave headroom in the chunk buffer, because the encoder may exceed `limit` by one key-value
    // pair. Overflowing the buffer would double its capacity, which is always a power of two.
    let limit = Limits.chunkBytes - Limits.smallResponseBytes
    var chunk = ProtobufWriter(capacity: min(Limits.chunkBytes, first.message.size + 5))
    var callbacks: [() -> Void] = []
    while chunk.size < limit, let (message, onSent) = messages.first {
      if encoder == nil {
        chunk.append(raw: GRPCMessageDecoder.prefix(length: message.size))
        encoder = ChunkedProtobufEncoder(message)
      }
      guard encoder?.write(to: &chunk, upTo: limit) == true else { break }
      encoder = nil
      messages.removeFirst()
      if let onSent { callbacks.append(onSent) }
    }
    let segment = HTTP2SendQueue.Segment(bytes: chunk.bytes) { [self] in
      (isBusy, secondsWaited) = (false, 0)
      schedule()
      for callback in callbacks { callback() }
    }
    connection.write(segment, on: stream)
    if messages.isEmpty, let trailers = trailers.take() {
      connection.finish(stream, with: trailers)
    }
    connection.flush()
    return chunk.size
  }

  private func schedule() {
    guard !isBusy, !messages.isEmpty, let connection else { return }
    isBusy = true
    connection.server.chunkScheduler.add(writeChunk)
  }
}
