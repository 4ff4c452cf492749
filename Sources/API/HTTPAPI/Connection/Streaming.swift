/// How far an answer has come that leaves piece by piece.
struct Streaming {
  /// How a client learns where the body ends.
  enum Framing {
    /// By its length; so many bytes are still owed.
    case sized(left: Int)
    case chunked
    /// By the connection's end: a client of HTTP/1.0 knows no chunks.
    case closing
  }

  let source: any AnswerSource
  /// The source owes a piece.
  var isAsked = false
  /// Nil until the head is out.
  var framing: Framing?

  init(_ source: any AnswerSource) { self.source = source }
}
