internal import BinaryCodec
internal import ClientConnections
internal import ClientProtocol
internal import ClientServices
internal import NIOCore

/// Streamed responses. The next chunk is requested only after the client has accepted the previous
/// one, so a connection buffers one chunk however slow the client is.
extension ClientConnection: ResponseChunkReceiver {
  var streaming: StreamingResponseState? {
    guard case .streaming(let streaming)? = exchanges.first?.state else { return nil }
    return streaming
  }

  /// Starts streaming the response to the oldest pending request.
  func startStreaming(_ source: any StreamingResponseSource) {
    let index = exchanges.startIndex
    // Stop charging a small body, since the stream may never end. The connection limit bounds
    // these.
    if exchanges[index].buffered.amount <= server.limits.smallBodyBytes {
      exchanges[index].buffered.amount = 0
    }
    exchanges[index].state = .streaming(StreamingResponseState(source))
    continueStreaming()
    endStreamIfAbandoned()
  }

  /// Requests the next chunk if the previous one has been sent and the channel is writable.
  func continueStreaming() {
    guard var streaming, !streaming.isChunkRequested, !isClosing, out.readableBytes == 0,
      let context, context.channel.isWritable
    else { return }
    streaming.isChunkRequested = true
    exchanges[exchanges.startIndex].state = .streaming(streaming)
    streaming.source.next(for: self)
  }

  func receive(_ chunk: ResponseChunk) {
    if exchanges.count == 1, case .begin(_, let length, _) = chunk {
      // Send `Connection: close` now: it is too late for that when a VIP handover ends a watch.
      let endsInHandover =
        listener.isVirtual && length == nil && streaming?.source.endsOnHalfClose == true
      if endsInHandover || listener.phase != .serving {
        newestExchange.delivery.persistence = .close
      }
    }
    guard context != nil, var streaming, streaming.isChunkRequested, let oldest = exchanges.first
    else {
      preconditionFailure("ClientConnection: a piece that nobody asked for")
    }
    streaming.isChunkRequested = false
    switch (chunk, streaming.framing) {
    case (.complete(let response), nil):
      streaming.source.stop()
      exchanges[exchanges.startIndex].state = .responseReady(response)
      return writeReadyResponses()
    case (.begin(let head, let length, let bytes), nil):
      streaming.framing = write(head, length, oldest.delivery)
      if oldest.delivery.isHead { return finish(streaming, oldest.delivery) }
      write(bytes, &streaming)
    case (.more(let bytes), .some): write(bytes, &streaming)
    case (.end(let bytes), .some):
      write(bytes, &streaming)
      return finish(streaming, oldest.delivery)
    case (.aborted, _), (.complete, _), (.begin, _), (.more, _), (.end, _): return reset()
    }
    exchanges[exchanges.startIndex].state = .streaming(streaming)
    if case .sized(remaining: 0) = streaming.framing { return finish(streaming, oldest.delivery) }
    endStreamIfAbandoned()
    scheduleFlush()
  }

  func endStreamIfAbandoned() {
    guard isInputClosed, context != nil else { return }
    endStream(
      or: .badRequest("the client half-closed the connection; keep it open until the response ends")
    )
  }

  /// Ends a long-running response, such as a watch. One that has not begun fails with `reason`.
  func endStream(or reason: ClientError) {
    guard let streaming, streaming.source.endsOnHalfClose, let oldest = exchanges.first else {
      return
    }
    if streaming.framing != nil { return finish(streaming, oldest.delivery) }
    streaming.source.stop()
    exchanges[exchanges.startIndex].state = .responseReady(.rejection(HTTPRejection(reason)))
    writeReadyResponses()
  }

  private func write(
    _ head: ResponseHead, _ length: Int?, _ delivery: ResponseWriter.DeliveryOptions
  ) -> StreamingResponseState.Framing {
    var delivery = delivery
    let framing: StreamingResponseState.Framing =
      if let length { .sized(remaining: length) } else if delivery.isHTTP10 { .untilClose } else {
        .chunked
      }
    if case .untilClose = framing { delivery.persistence = .close }
    let status = server.writer.write(head, framing, delivery, into: &out)
    server.metrics.responses[status] += 1
    return framing
  }

  private func write(_ bytes: Bytes, _ streaming: inout StreamingResponseState) {
    switch streaming.framing {
    case .sized(let remaining)?:
      let due = bytes.prefix(remaining)
      out.writeBytes(due)
      streaming.framing = .sized(remaining: remaining - due.count)
    case .chunked?:
      // An empty chunk would terminate the chunked body.
      guard !bytes.isEmpty else { return }
      out.writeString(String(bytes.count, radix: 16) + "\r\n")
      out.writeBytes(bytes)
      out.writeStaticString("\r\n")
    case .untilClose?: out.writeBytes(bytes)
    case nil: preconditionFailure("ClientConnection: a body without its head")
    }
  }

  private func finish(
    _ streaming: StreamingResponseState, _ delivery: ResponseWriter.DeliveryOptions
  ) {
    streaming.source.stop()
    exchanges[exchanges.startIndex].buffered.amount = 0
    exchanges.removeFirst()
    firstTag += 1
    var isLast =
      delivery.persistence == .close || (listener.phase == .draining && exchanges.isEmpty)
    switch streaming.framing {
    case .chunked?: if !delivery.isHead { out.writeStaticString("0\r\n\r\n") }
    case .untilClose?: isLast = true
    case .sized?, nil: break
    }
    if isLast { outputState = .closing }
    if exchanges.isEmpty { stateStartTick = server.tick }
    scheduleFlush()
    writeReadyResponses()
  }
}
