internal import ClientProtocol
internal import ClientServices
internal import NIOCore

extension ClientConnection: DrainableConnection {
  /// The first phase of a drain: closes the connection if it is long idle, and otherwise waits for
  /// its next request, whose response has `Connection: close`.
  func endKeepAlive() -> DrainProgress {
    guard context != nil, wireProtocol == .http1, exchanges.isEmpty else { return .finished }
    if isClosing {
      if isDelivered { closeSocket() }
      return .finished
    }
    // Close now, so that the socket is released before the drain's second phase pauses clients.
    if isLongIdle { closeIfIdle() }
    return .waitingForClient
  }

  func drain(isOverdue: Bool) -> DrainProgress {
    guard context != nil else { return .finished }
    if let http2 { return http2.drain(isOverdue: isOverdue) }
    if isClosing { return isDelivered ? .finished : .waitingForClient }
    // Most HTTP clients fail the request for which they connected if its handshake is cut off.
    if isHandshakeQueued {
      stateStartTick = server.tick
      return .waitingForNode
    }
    interruptStream()
    switch exchanges.first?.state {
    case nil:
      // A new connection is about to carry a request, perhaps after a TLS handshake.
      if wireProtocol == .http1 || isLongIdle { closeIfIdle() }
      return .waitingForClient
    case .receiving?: return isPaused ? .waitingForNode : .waitingForClient
    case .streaming(let stream)?:
      return stream.framing == nil && stream.isChunkRequested ? .waitingForNode : .waitingForClient
    case .waiting?, .rejectionDelayed?, .responseReady?: return .waitingForNode
    }
  }

  /// Closes a connection that has outlasted the drain. A reset shows that a response is missing.
  func abandonDrain() {
    endStream(or: .interrupted)
    flush()
    if exchanges.isEmpty, channelBufferedBytes == 0 { closeSocket() } else { reset() }
  }

  /// Closes a plaintext connection so that the client reconnects with TLS.
  func closePlaintext() {
    if case .streaming(let stream)? = exchanges.first?.state,
      stream.framing != nil || stream.source.endsOnHalfClose
    {
      return reset()
    }
    guard wireProtocol != .http2 else { return reset() }
    if !exchanges.isEmpty {
      newestExchange.delivery.persistence = .close
    } else if case .idle = inputState {
      closeWhenSent()
    }
  }

  private var isLongIdle: Bool { server.tick - stateStartTick >= server.limits.longIdleTicks }

  /// Whether the client has acknowledged the final response and no input is unread. Closing earlier
  /// is unsafe: nothing is retransmitted once the VIP is gone, and unread input causes a reset.
  private var isDelivered: Bool {
    guard outputState == .closed, channelBufferedBytes == 0 else { return false }
    return TCPSocket(context?.channel).map { $0.isAcknowledged && !$0.hasUnreadInput } ?? true
  }

  private func closeIfIdle() {
    guard case .idle = inputState, TCPSocket(context?.channel)?.hasUnreadInput != true else {
      return
    }
    setInputState(.ended(.afterRequest))
    closeWhenSent()
  }

  /// Whether a drain may redirect the client to the same URL. That helps only on the virtual IP,
  /// where the URL then leads to the next holder.
  var mayRedirect: Bool { listener.isStandby && !server.isStopping }

  private func interruptStream() {
    guard case .streaming(let stream)? = exchanges.first?.state else { return }
    // End a watch only after its head is sent, because a browser does not reconnect after an error.
    guard !stream.source.interrupt(mayRedirect: mayRedirect), stream.framing != nil else { return }
    endStream(or: .interrupted)
  }
}
