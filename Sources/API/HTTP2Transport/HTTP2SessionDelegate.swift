/// Receives the events of `HTTP2Session.receive`. It may queue frames or stop the session from any
/// of them. Buffers are valid only during the call.
package protocol HTTP2SessionDelegate: AnyObject {
  /// The header fields of different requests are never interleaved.
  func requestBegan()
  func receivedHeader(name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer)
  func headersEnded(on stream: HTTP2Session.StreamID, isLast: Bool)
  /// The bytes occupy both flow-control windows until they are reported as consumed.
  func receivedData(_ bytes: UnsafeRawBufferPointer, on stream: HTTP2Session.StreamID)
  /// A DATA frame or the request's trailers are complete.
  func frameEnded(on stream: HTTP2Session.StreamID, isLast: Bool)
  /// Trailers did not end the request (RFC 9113, section 8.1). The delegate must reset the stream.
  func requestIsMalformed(on stream: HTTP2Session.StreamID)
  func streamClosed(_ stream: HTTP2Session.StreamID)
  /// The delegate must acknowledge the ping.
  func receivedPing(_ payload: UInt64)
  func pingAcknowledged(_ payload: UInt64)
}
