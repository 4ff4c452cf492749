internal import NIOCore

/// Pipelined requests take effect in order (RFC 9112, section 9.3.2, and decision 81). One that may
/// not overlap with the unfinished ones is held, and the input after it is not decoded.
extension ClientConnection {
  /// Whether the newest request may start now. A request that follows the connection's final
  /// response never starts (RFC 9112, section 9.6).
  func mayStart(_ request: Request) -> Bool {
    guard exchanges.count > 1, !isClosing else { return !isClosing }
    guard request.route.concurrency == running, exchanges.count <= server.limits.pipelined,
      exchanges[offset: exchanges.count - 2].delivery.persistence != .close
    else { return false }
    return running == .safe || (running == .orderedWrite && pipeline != nil)
  }

  /// Starts the held request if its turn has come. Called before a flush rather than for each
  /// response, because responses are also written from within `decode`.
  func startHeldRequest() {
    guard let (request, body) = heldRequest else { return }
    if isClosing {
      heldRequest = nil
      setInputState(.ended(.midRequest))
    } else {
      guard mayStart(request) else { return }
      heldRequest = nil
      // Assign the pipeline ID only now, when every earlier write without one has finished.
      if pipeline == nil, request.route.concurrency == .orderedWrite {
        pipeline = UInt64.random(in: .min ... .max)
      }
      // The time for receiving an unread body starts now.
      if let body { perform(request, body) } else { setInputState(inputState) }
    }
    resumeDecoding()
  }

  func resumeDecoding() {
    guard context != nil, !isPaused else { return }
    var bytes = ByteBuffer()
    swap(&bytes, &unread)
    if bytes.readableBytes > 0, case .idle = inputState { setInputState(.head) }
    processInput(from: &bytes)
    if isInputClosed, context != nil { inputClosed() }
    resumeReading()
  }
}
