internal import ClientProtocol

/// How the node's reply to a request is shown.
struct ReplyForm: Sendable {
  /// Whose latency the reply counts as in the metrics.
  enum Latency {
    case read, write
    /// Nobody's: it is no part of ordinary work.
    case other
  }

  /// Makes the response out of the reply, or throws the error that is answered instead.
  typealias Renderer = @Sendable (ClientReply.Body, inout Response) throws(ClientError) -> Void

  let latency: Latency
  let render: Renderer

  init(_ latency: Latency, _ render: @escaping Renderer) {
    self.latency = latency
    self.render = render
  }
}
