internal import ClientConnections
internal import ClientProtocol
internal import NIOCore

/// One request on a connection and the state of its response. Responses are sent in request order
/// (RFC 9112, section 9.3.2), so one that is ready early is stored here.
struct HTTPExchange {
  // Rare cases are indirect to keep an exchange small. Most exchanges are only ever `receiving` and
  // `waiting`.
  enum State {
    /// The body is still being received. If `needsContinue` is true, the client is waiting for "100
    /// Continue" before sending it.
    case receiving(needsContinue: Bool)
    /// The request was submitted to the node at `since`, and is waiting for the reply.
    case waiting(ReplyRenderer, since: NIODeadline)
    /// Rejected due to overload. The response is queued, because rejections are rate-limited.
    indirect case rejectionDelayed(HTTPRejection)
    indirect case responseReady(Response)
    /// The response is being streamed. Only the oldest exchange can be in this state.
    indirect case streaming(StreamingResponseState)
  }

  enum Response {
    case reply(ClientReply, ReplyRenderer)
    case rejection(HTTPRejection)
    /// Rendered by the HTTP server itself, once all earlier responses are written.
    case local(Request, Route.LocalHandler)
    /// Streamed in chunks, once all earlier responses are written.
    case stream(any StreamingResponseSource)
    /// The allowed methods, in response to OPTIONS.
    case allow(String)
  }

  var state: State
  var delivery: ResponseWriter.DeliveryOptions
  /// The bytes that count against `Limits.inFlightBytes`. Its account is the request's.
  var buffered: BudgetCharge
  /// Nil if the request has no valid route. Routes are static.
  unowned(unsafe) var route: Route?
}
