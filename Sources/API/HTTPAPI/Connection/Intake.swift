internal import NIOCore

/// What the connection is reading at the moment.
enum Intake {
  /// Between requests: nothing of the next one has come.
  case idle
  /// Some bytes of a head have come.
  case head
  /// The newest exchange's body is coming.
  case body(Request, ByteBuffer)
  /// The newest exchange was answered before its body ended; so many bytes of it were thrown away.
  case discarding(Int)
  /// Nothing that comes is looked at any more: the connection closes once its answers are out.
  case ended(Ending)

  enum Ending {
    /// After a whole request, which was to be the last.
    case whole
    /// In the midst of something: the client may go on sending, and must read its answer before it
    /// meets a reset.
    case torn
    /// The client has closed its sending side.
    case byClient
  }
}

/// What the client speaks, by its first bytes.
enum Language {
  case unknown
  case http1
  /// The handlers behind this one answer; this one keeps the connection in its lists, and ends it
  /// with the others.
  case http2
}
