internal import ClientProtocol
internal import NIOCore

/// One request of a connection and what has become of it. Answers leave in the order of the
/// requests (RFC 9112, section 9.3.2), so an answer that comes early waits here.
struct Exchange {
  // Rare cases are boxed, so that an exchange stays small: nearly all are received, wait, and are
  // answered.
  enum State {
    /// The body is still coming. `owesContinue`: the client waits for "100 Continue" before it
    /// sends it.
    case receiving(owesContinue: Bool)
    /// With the node since then.
    case waiting(ReplyForm, since: NIODeadline)
    /// Refused for lack of room; the answer waits for its turn among others like it.
    indirect case refused(Refusal)
    indirect case answered(Answer)
    /// The oldest: its answer leaves piece by piece.
    indirect case streaming(Streaming)
  }

  enum Answer {
    case reply(ClientReply, ReplyForm)
    case refusal(Refusal)
    /// The interface's own, made when its turn has come.
    case own(Request, Route.Answerer)
    /// Piece by piece, when its turn has come.
    case stream(any AnswerSource)
    /// To OPTIONS.
    case allow(String)
  }

  var state: State
  var delivery: ResponseWriter.Delivery
  /// Bytes of its body that count against `Limits.inFlightBytes`.
  var heldBytes = 0
}
