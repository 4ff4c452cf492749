internal import ClientConnections
internal import ClientServices
internal import HTTP2Transport

/// The graceful shutdown of RFC 9113, section 6.8.
extension GRPCConnection: DrainableConnection {
  /// The raw value is the payload of the PING whose acknowledgment ends the stage.
  enum DrainStage: UInt64 {
    case serving
    /// The first GOAWAY is sent. Calls that the client starts before it sees that are still served.
    case announced
    /// The second GOAWAY has named the last stream.
    case finishingCalls
    /// All responses are written. A PING confirms that the client has read them, because closing
    /// earlier could send a TCP reset that discards them.
    case confirming
    case confirmed
  }

  func drain(isOverdue: Bool) -> DrainProgress {
    if drainStage == .serving {
      sendGoAway(lastStream: .max)
      ping(entering: .announced)
    }
    if drainStage == .announced, isOverdue { refuseNewStreams() }
    let calls = Array(streams.values).map { $0.drain(isOverdue: isOverdue) }
    let requests = Array(routeHandlers.values).map { $0.drain(isOverdue: isOverdue) }
    let progress = (calls + requests).max() ?? .waitingForClient
    flushGoAway()
    // The ping would overtake any frames that are still queued.
    if drainStage == .finishingCalls, streams.isEmpty, routeHandlers.isEmpty, !session.hasOutput {
      ping(entering: .confirming)
    }
    flush()
    return drainStage == .confirmed ? .finished : progress
  }

  var acceptsStreams: Bool { drainStage == .serving || drainStage == .announced }

  func pingAcknowledged(_ payload: UInt64) {
    guard payload == drainStage.rawValue else { return }
    switch drainStage {
    case .announced:
      refuseNewStreams()
      flushGoAway()
    case .confirming: drainStage = .confirmed
    case .serving, .finishingCalls, .confirmed: break
    }
  }

  private func refuseNewStreams() {
    drainStage = .finishingCalls
    sendGoAway(lastStream: lastStream)
  }

  private func ping(entering stage: DrainStage) {
    drainStage = stage
    session.ping(stage.rawValue)
  }
}
