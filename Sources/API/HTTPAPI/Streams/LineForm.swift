internal import BinaryCodec
internal import ClientProtocol
internal import JSONText

/// How the replies of a subscription are shown: a JSON document each, on a line or in an event.
struct LineForm: Sendable {
  /// Writes each document of a reply, with the revision that it tells of.
  typealias Renderer =
    @Sendable (
      ClientReply.Body, _ document: (Revision?, (inout JSONWriter) -> Void) -> Void
    ) throws(ClientError) -> Void

  /// `lines`, or `events`.
  let content: ResponseHead.Content
  let render: Renderer

  init(_ content: ResponseHead.Content, _ render: @escaping Renderer) {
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

  /// A document that tells of a revision.
  func line(_ revision: Revision, _ write: (inout JSONWriter) -> Void) -> Bytes {
    var json = JSONWriter()
    write(&json)
    return frame(json.bytes, revision: revision.number)
  }

  /// The next lines of a stream, after its head if they are the first.
  func piece(_ lines: Bytes, _ stamp: ReplyStamp, hasBegun: inout Bool) -> AnswerPiece {
    guard !hasBegun else { return .more(lines) }
    hasBegun = true
    var head = ResponseHead(stamp: stamp)
    head.content = content
    return .begin(head, length: nil, lines)
  }

  /// Once the status is sent, only the last line can report an error.
  func end(_ error: ClientError?, hasBegun: Bool) -> AnswerPiece {
    guard hasBegun else { return .instead(.refusal(Refusal(error ?? .nothingCame))) }
    return .end(error.map { line(of: $0) } ?? [])
  }

  private func line(of error: ClientError) -> Bytes {
    var json = JSONWriter()
    json.beginObject()
    json.write(error)
    json.endObject()
    return frame(json.bytes, revision: nil)
  }

  /// - Parameter revision: an event's `id`, which a browser that comes back names as the last it
  ///   has seen.
  private func frame(_ document: [UInt8], revision: UInt64?) -> Bytes {
    guard content == .events else { return document[...] + "\n".utf8 }
    let id = revision.map { "id: \($0)\n" } ?? ""
    return Array((id + "data: ").utf8)[...] + document + "\n\n".utf8
  }
}

extension ClientError {
  static let nothingCame = ClientError(
    .timeout, "the wait timed out; repeat the request to keep waiting", outcome: .notApplied,
    retryable: true)
}
