internal import BinaryCodec

/// Where an answer that leaves piece by piece comes from: a file, or news that a client waits for.
///
/// The client sets the pace: the next piece is asked for when it has taken the one before, so that
/// a slow reader costs one piece of memory and holds up nobody else. A source holds nothing before
/// it is asked for the first time.
protocol AnswerSource: AnyObject {
  /// Whether the answer is for a client that goes on listening: it ends when the client closes its
  /// sending side. All others are finished for who has closed it.
  var endsWithInput: Bool { get }
  /// Asks for the next piece. Exactly one `take` follows, at any later moment on the event loop or
  /// before this returns, unless `stop` comes first.
  func next(for connection: any PieceTaker)
  /// Nobody takes anything any more, whichever side ended the answer. Called once for each source
  /// that was asked.
  func stop()
}

/// Whoever passes the pieces on to a client.
protocol PieceTaker: AnyObject {
  func take(_ piece: AnswerPiece)
  /// Whether nobody but the client can read what it takes.
  var isEncrypted: Bool { get }
}

/// What a source hands out: a head and then bytes up to the end, or an ordinary answer.
enum AnswerPiece {
  /// Only as the first: there is nothing to stream.
  case instead(Exchange.Answer)
  /// - Parameter length: of the whole body; nil when it ends only with `end`.
  case begin(ResponseHead, length: Int?, Bytes)
  case more(Bytes)
  /// The last bytes of a body whose length nobody knew.
  case end(Bytes)
  /// Something is missing that had been promised. Only the connection's end can tell the client.
  case broken
}
