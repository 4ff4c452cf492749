internal import ClientProtocol

/// Converts the node's reply to a request into an HTTP response.
struct ReplyRenderer: Sendable {
  /// The latency histogram that a request is recorded in.
  enum LatencyCategory {
    case read, write
    /// Not recorded, because the request is not an ordinary read or write.
    case other
  }

  /// Builds the response from the reply, or throws the error to send instead.
  typealias RenderFunction =
    @Sendable (ClientReply.Body, inout Response) throws(ClientError) -> Void

  let latency: LatencyCategory
  let render: RenderFunction

  init(_ latency: LatencyCategory, _ render: @escaping RenderFunction) {
    self.latency = latency
    self.render = render
  }
}
