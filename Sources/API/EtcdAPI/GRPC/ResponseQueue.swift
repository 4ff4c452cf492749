internal import BinaryCodec
internal import HTTP2Transport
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
    guard let connection, !messages.isEmpty else { return 0 }
    var callbacks: [() -> Void] = []
    let chunk = nextChunk(&callbacks)
    let segment = HTTP2SendQueue.Segment(bytes: chunk) { [self] in
      (isBusy, secondsWaited) = (false, 0)
      schedule()
      for callback in callbacks { callback() }
    }
    connection.write(segment, on: stream)
    if messages.isEmpty, let trailers = trailers.take() {
      connection.finish(stream, with: trailers)
    }
    connection.flush()
    return chunk.count
  }

  /// - Parameter callbacks: Collects the `onSent` callbacks of the messages that end in this chunk.
  private func nextChunk(_ callbacks: inout [() -> Void]) -> Bytes {
    // Leave headroom in the chunk buffer, because the encoder may exceed `limit` by one key-value
    // pair. Overflowing the buffer would double its capacity, which is always a power of two.
    let limit = Limits.chunkBytes - Limits.smallResponseBytes
    func completeMessage() {
      encoder = nil
      if let onSent = messages.removeFirst().taken { callbacks.append(onSent) }
    }
    if let (slice, isComplete) = encoder?.takeEncoded(limit) {
      if isComplete { completeMessage() }
      return slice
    }
    // A large, fully encoded message is not copied into chunks. One chunk ends with its length
    // prefix, and slices of the message's own buffer follow.
    func isSliced(_ message: ProtobufWriter) -> Bool {
      message.splices.isEmpty && message.size > limit
    }
    let size = messages.first.map { isSliced($0.message) ? 0 : $0.message.size } ?? 0
    var chunk = ProtobufWriter(capacity: min(Limits.chunkBytes, size + 5))
    while chunk.size < limit, let message = messages.first?.message {
      if encoder == nil {
        chunk.append(raw: GRPCMessageDecoder.prefix(length: message.size))
        encoder = ChunkedProtobufEncoder(message)
        if isSliced(message) { break }
      }
      guard encoder?.write(to: &chunk, upTo: limit) == true else { break }
      completeMessage()
    }
    return chunk.bytes[...]
  }

  private func schedule() {
    guard !isBusy, !messages.isEmpty, let connection else { return }
    isBusy = true
    connection.server.chunkScheduler.add(writeChunk)
  }
}
