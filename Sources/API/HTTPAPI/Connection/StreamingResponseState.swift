/// The progress of a response that is sent in chunks.
struct StreamingResponseState {
  /// How the end of a response body is signaled.
  enum Framing {
    /// By Content-Length, with `remaining` bytes left to send.
    case sized(remaining: Int)
    case chunked
    /// By closing the connection, because HTTP/1.0 has no chunked encoding.
    case untilClose
  }

  let source: any ResponseSource
  /// Whether a chunk has been requested from the source and not yet delivered.
  var isChunkRequested = false
  /// Nil until the response head has been written.
  var framing: Framing?

  init(_ source: any ResponseSource) { self.source = source }
}
