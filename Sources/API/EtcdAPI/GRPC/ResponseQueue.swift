internal import NIOCore
internal import NIOHTTP2

/// The large messages of one stream, and those that must follow them. They are encoded a chunk at a
/// time, when flow control has let the previous chunk pass.
final class ResponseQueue {
  private let stream: HTTP2StreamID
  private weak var connection: GRPCConnection?
  private var messages = CircularBuffer<(message: ProtobufWriter, taken: (() -> Void)?)>()
  /// The encoder of the first message, once its encoding has started.
  private var encoder: MessageEncoder?
  /// Whether a chunk is scheduled or being written.
  private var isBusy = false
  private var trailers: HTTP2Frame.FramePayload?
  private var secondsWaited = 0

  init(_ stream: HTTP2StreamID, on connection: GRPCConnection) {
    self.stream = stream
    self.connection = connection
  }

  var isEmpty: Bool { messages.isEmpty }

  func append(_ message: ProtobufWriter, onSent: (() -> Void)?) {
    messages.append((message, onSent))
    schedule()
  }

  /// Sends the trailers after the last message.
  func finish(with trailers: HTTP2Frame.FramePayload) { self.trailers = trailers }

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
    // Leave room for one more key, so that the buffer's power-of-two capacity does not double.
    let limit = Limits.chunkBytes - Limits.smallResponseBytes
    var chunk = ProtobufWriter(capacity: min(Limits.chunkBytes, first.message.size + 5))
    var callbacks: [() -> Void] = []
    while chunk.size < limit, let (message, onSent) = messages.first {
      if encoder == nil {
        chunk.append(raw: MessageDecoder.prefix(length: message.size))
        encoder = MessageEncoder(message)
      }
      guard encoder?.write(to: &chunk, upTo: limit) == true else { break }
      encoder = nil
      messages.removeFirst()
      if let onSent { callbacks.append(onSent) }
    }
    connection.write(ByteBuffer(bytes: chunk.bytes), on: stream) { [self] in
      (isBusy, secondsWaited) = (false, 0)
      schedule()
      for callback in callbacks { callback() }
    }
    if messages.isEmpty, let trailers = trailers.take() { connection.write(trailers, on: stream) }
    connection.flush()
    return chunk.size
  }

  private func schedule() {
    guard !isBusy, !messages.isEmpty, let connection else { return }
    isBusy = true
    connection.server.chunkScheduler.add(writeChunk)
  }
}
