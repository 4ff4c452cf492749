internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import NIOCore

/// Answers that leave piece by piece. One piece is on its way at a time, and the next is asked for
/// when the client has taken the one before: memory is one piece a connection, however slow the
/// client.
extension ClientConnection: PieceTaker {
  private var streaming: Streaming? {
    guard case .streaming(let streaming)? = exchanges.first?.state else { return nil }
    return streaming
  }

  /// The oldest exchange is answered piece by piece from now on.
  func begin(_ source: any AnswerSource) {
    let place = exchanges.startIndex
    // Its request has been read; the answer may take for ever.
    server.gauges.heldBytes -= exchanges[place].heldBytes
    exchanges[place].heldBytes = 0
    exchanges[place].state = .streaming(Streaming(source))
    continueStreaming()
    endIfUnheard()
  }

  /// Asks for the next piece, if the client has taken what there was.
  func continueStreaming() {
    guard var streaming, !streaming.isAsked, !isClosing, out.readableBytes == 0,
      let context, context.channel.isWritable
    else { return }
    streaming.isAsked = true
    exchanges[exchanges.startIndex].state = .streaming(streaming)
    streaming.source.next(for: self)
  }

  func take(_ piece: AnswerPiece) {
    guard context != nil, var streaming, streaming.isAsked, let oldest = exchanges.first else {
      preconditionFailure("ClientConnection: a piece that nobody asked for")
    }
    streaming.isAsked = false
    switch (piece, streaming.framing) {
    case (.instead(let answer), nil):
      streaming.source.stop()
      exchanges[exchanges.startIndex].state = .answered(answer)
      return settle()
    case (.begin(let head, let length, let bytes), nil):
      streaming.framing = write(head, length, oldest.delivery)
      if oldest.delivery.isHead { return finish(streaming, oldest.delivery) }
      write(bytes, &streaming)
    case (.more(let bytes), .some): write(bytes, &streaming)
    case (.end(let bytes), .some):
      write(bytes, &streaming)
      return finish(streaming, oldest.delivery)
    case (.broken, _), (.instead, _), (.begin, _), (.more, _), (.end, _): return reset()
    }
    exchanges[exchanges.startIndex].state = .streaming(streaming)
    if case .sized(left: 0) = streaming.framing { return finish(streaming, oldest.delivery) }
    endIfUnheard()
    mark()
  }

  /// An answer for somebody who goes on listening ends when nobody does, or when the server stops.
  func endIfUnheard() {
    guard let streaming, streaming.source.endsWithInput, let oldest = exchanges.first else {
      return
    }
    let reason: ClientError
    if server.isDraining {
      reason = .stopping
    } else if case .ended(.byClient) = intake {
      reason = .badRequest(
        "the client half-closed the connection; keep it open until the response ends")
    } else {
      return
    }
    if streaming.framing != nil { return finish(streaming, oldest.delivery) }
    streaming.source.stop()
    exchanges[exchanges.startIndex].state = .answered(.refusal(Refusal(reason)))
    settle()
  }

  private func write(
    _ head: ResponseHead, _ length: Int?, _ delivery: ResponseWriter.Delivery
  ) -> Streaming.Framing {
    var delivery = delivery
    let framing: Streaming.Framing =
      if let length { .sized(left: length) } else if delivery.isOld { .closing } else { .chunked }
    if case .closing = framing { delivery.persistence = .close }
    let status = server.writer.write(head, framing, delivery, into: &out)
    server.gauges.responses[status] += 1
    return framing
  }

  private func write(_ bytes: Bytes, _ streaming: inout Streaming) {
    switch streaming.framing {
    case .sized(let left)?:
      let due = bytes.prefix(left)
      out.writeBytes(due)
      streaming.framing = .sized(left: left - due.count)
    case .chunked?:
      // An empty chunk would be the last one.
      guard !bytes.isEmpty else { return }
      out.writeString(String(bytes.count, radix: 16) + "\r\n")
      out.writeBytes(bytes)
      out.writeStaticString("\r\n")
    case .closing?: out.writeBytes(bytes)
    case nil: preconditionFailure("ClientConnection: a body without its head")
    }
  }

  private func finish(_ streaming: Streaming, _ delivery: ResponseWriter.Delivery) {
    streaming.source.stop()
    exchanges.removeFirst()
    firstTag += 1
    var isLast = delivery.persistence == .close || (server.isDraining && exchanges.isEmpty)
    switch streaming.framing {
    case .chunked?: if !delivery.isHead { out.writeStaticString("0\r\n\r\n") }
    case .closing?: isLast = true
    case .sized?, nil: break
    }
    if isLast { output = .closing }
    if exchanges.isEmpty { since = server.tick }
    mark()
    settle()
  }
}

extension ClientError {
  fileprivate static let stopping = ClientError(
    .stopping, "this node is stopping; use another node", outcome: .notApplied, retryable: true)
}
