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

// What renderers expect. The leader that answers may be of another version.
extension ClientReply.Body {
  func result() throws(ClientError) -> CommandResult {
    guard case .written(let result) = self else { throw .unexpectedReply }
    if case .refused(let refusal) = result.outcome { throw ClientError(refusal) }
    return result
  }

  func page() throws(ClientError) -> RangeResult {
    guard case .range(let page) = self else { throw .unexpectedReply }
    return page
  }
}

extension ClientError {
  static let unexpectedReply = ClientError(
    .internalError,
    "the node that answered said something else than was asked; is its version old?",
    outcome: .unknown, retryable: false)
}
