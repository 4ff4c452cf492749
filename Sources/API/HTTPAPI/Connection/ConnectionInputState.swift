internal import NIOCore

/// The state of the receiving side of an HTTP connection.
enum ConnectionInputState {
  /// Between requests: no byte of the next request has arrived.
  case idle
  /// Part of a request head has arrived.
  case head
  /// The newest request's body is being received.
  case body(Request, ByteBuffer)
  /// The rest of the newest request's body is being discarded, because the response has already
  /// been decided. The associated value is the number of bytes discarded so far.
  case discarding(Int)
  /// Further input is ignored. The connection closes once its responses are sent.
  case ended(EndReason)

  enum EndReason {
    /// The final request was received in full.
    case afterRequest
    /// The server stopped processing input in the middle of a request. The client may still be
    /// sending, and must be able to read its response before the connection is reset.
    case midRequest
    /// The client has closed its sending side.
    case byClient
  }
}

/// The HTTP version of a connection, detected from its first bytes.
enum DetectedHTTPVersion {
  case unknown
  case http1
  /// HTTP/2, whose frames are handled later in the pipeline. `HTTP2Exchange` serves its requests
  /// other than gRPC calls.
  case http2
}
