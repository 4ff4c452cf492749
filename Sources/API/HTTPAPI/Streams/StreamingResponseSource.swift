internal import BinaryCodec

/// Produces a streamed response, such as a file download or a watch.
///
/// The next chunk is requested only after the client has accepted the previous one, so a slow
/// reader costs one chunk of memory and delays no other client. A source acquires no resources
/// before the first call to `next`.
protocol StreamingResponseSource: AnyObject {
  /// Whether the response ends when the client closes its sending side, as a watch does. If false,
  /// the response is still sent in full.
  var endsOnHalfClose: Bool { get }
  /// Whether the source waits for room in a `ResponseBudget`, and holds it until `next` is called
  /// again. The connection then does not count its chunks, and never rejects one.
  var reservesMemory: Bool { get }
  /// Requests the next chunk. `connection.receive` is called exactly once, on the event loop and
  /// possibly before this method returns, unless `stop` is called first.
  func next(for connection: any ResponseChunkReceiver)
  /// Releases the source's resources, whichever side ended the response. Called once for each
  /// source on which `next` was called.
  func stop()
  /// Called repeatedly while the connection is drained.
  /// - Parameter mayRedirect: Whether a client that repeats the request will reach another node.
  /// - Returns: Whether the source completes the response itself. If not, a response that
  ///   `endsOnHalfClose` is ended after its current chunk.
  func interrupt(mayRedirect: Bool) -> Bool
}

extension StreamingResponseSource {
  var reservesMemory: Bool { false }

  func interrupt(mayRedirect: Bool) -> Bool { false }
}

/// Forwards response chunks to a client.
protocol ResponseChunkReceiver: AnyObject {
  func receive(_ chunk: ResponseChunk)
  /// Whether the connection uses TLS.
  var isEncrypted: Bool { get }
}

/// The output of a `StreamingResponseSource`: a head followed by body chunks, or one ordinary
/// response.
enum ResponseChunk {
  /// An ordinary, non-streamed response. Valid only as the first chunk.
  case complete(HTTPExchange.Response)
  /// - Parameter length: The length of the whole body, or nil if the body is terminated by `end`.
  case begin(ResponseHead, length: Int?, Bytes)
  case more(Bytes)
  /// The final bytes of a body of unknown length.
  case end(Bytes)
  /// The body cannot be completed. Resetting the connection is the only way to signal this to the
  /// client.
  case aborted
}
