/// The progress of a response that is sent in chunks.
struct StreamingResponseState {
  /// How the end of a response body is signaled.
  enum Framing {
    /// The body has a Content-Length, of which `remaining` bytes are left to send.
    case sized(remaining: Int)
    case chunked
    /// The body ends when the connection closes. Used for HTTP/1.0, which has no chunked encoding.
    case untilClose
  }

  let source: any StreamingResponseSource
  /// Whether a chunk has been requested from the source and not yet delivered.
  var isChunkRequested = false
  /// Nil until the response head has been written.
  var framing: Framing?

  init(_ source: any StreamingResponseSource) { self.source = source }
}
