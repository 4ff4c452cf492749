internal import BinaryCodec
internal import ClientProtocol
internal import JSONText

/// Renders a subscription's replies as newline-delimited JSON or server-sent events.
struct EventStreamRenderer: Sendable {
  /// Writes each JSON document of a reply, along with its revision.
  typealias RenderFunction =
    @Sendable (
      ClientReply.Body, _ document: (Revision?, (inout JSONWriter) -> Void) -> Void
    ) throws(ClientError) -> Void

  /// The stream's format: `.ndjson` or `.events` (server-sent events).
  let content: ResponseHead.ContentType
  let render: RenderFunction

  init(_ content: ResponseHead.ContentType, _ render: @escaping RenderFunction) {
    self.content = content
    self.render = render
  }

  func line(of reply: ClientReply) throws(ClientError) -> Bytes {
    var lines: Bytes = []
    try render(reply.body) { revision, write in
      var json = JSONWriter()
      write(&json)
      lines += frame(json.bytes, revision: revision?.number)
    }
    return lines
  }

  /// Renders one document for the given revision.
  func line(_ revision: Revision, _ write: (inout JSONWriter) -> Void) -> Bytes {
    var json = JSONWriter()
    write(&json)
    return frame(json.bytes, revision: revision.number)
  }

  /// Wraps `lines` in a chunk, including the response head if the stream has not started.
  func chunk(_ lines: Bytes, _ header: ReplyHeader, hasStarted: inout Bool) -> ResponseChunk {
    guard !hasStarted else { return .more(lines) }
    hasStarted = true
    var head = ResponseHead(header: header)
    head.content = content
    return .begin(head, length: nil, lines)
  }

  /// Returns the final chunk of a stream. If the HTTP status has already been sent, `error` is
  /// reported as the last line of the body.
  func end(_ error: ClientError?, hasStarted: Bool) -> ResponseChunk {
    guard hasStarted else { return .complete(.rejection(HTTPRejection(error ?? .waitTimedOut))) }
    return .end(error.map { line(of: $0) } ?? [])
  }

  private func line(of error: ClientError) -> Bytes {
    var json = JSONWriter()
    json.beginObject()
    json.write(error)
    json.endObject()
    return frame(json.bytes, revision: nil)
  }

  /// - Parameter revision: The event's `id`, which a reconnecting browser sends back as
  ///   Last-Event-ID.
  private func frame(_ document: [UInt8], revision: UInt64?) -> Bytes {
    guard content == .events else { return document[...] + "\n".utf8 }
    let id = revision.map { "id: \($0)\n" } ?? ""
    return Array((id + "data: ").utf8)[...] + document + "\n\n".utf8
  }
}

extension ClientError {
  static let waitTimedOut = ClientError(
    .timeout, "the wait timed out; repeat the request to keep waiting", outcome: .notApplied,
    retryable: true)
}
