internal import ClientServices
internal import NIOCore
internal import NIOHTTP2

/// The graceful shutdown of RFC 9113, section 6.8.
extension GRPCConnection: DrainableConnection {
  /// The raw value is the payload of the PING whose acknowledgment ends the stage.
  enum DrainStage: UInt64 {
    case serving
    /// The first GOAWAY is sent. Calls that cross it are still served.
    case announced
    /// The second GOAWAY has named the last stream.
    case finishingCalls
    /// All responses are written. A client that is reset before it has read them may drop them.
    case confirming
    case confirmed
  }

  func drain(isOverdue: Bool) -> DrainProgress {
    if drainStage == .serving {
      sendGoAway(lastStream: .maxID)
      ping(entering: .announced)
    }
    if drainStage == .announced, isOverdue { refuseNewStreams() }
    let progress = Array(streams.values).map { $0.drain() }.max() ?? .waitingForClient
    if drainStage == .finishingCalls, streams.isEmpty { ping(entering: .confirming) }
    flush()
    return drainStage == .confirmed ? .finished : progress
  }

  var acceptsStreams: Bool { drainStage == .serving || drainStage == .announced }

  func pingAcknowledged(_ data: HTTP2PingData) {
    guard data.integer == drainStage.rawValue else { return }
    switch drainStage {
    case .announced: refuseNewStreams()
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
    write(.ping(HTTP2PingData(withInteger: stage.rawValue), ack: false), on: .rootStream)
  }

  /// Writes the frame past `NIOHTTP2Handler`, which refuses every new stream after any GOAWAY. Some
  /// clients do not repeat a refused call, and the others only once.
  private func sendGoAway(lastStream: HTTP2StreamID) {
    flush()
    var frame = ByteBuffer(bytes: [0, 0, 8, 7, 0])
    let noError = UInt32(HTTP2ErrorCode.noError.networkCode)
    frame.writeMultipleIntegers(Int32(HTTP2StreamID.rootStream), Int32(lastStream), noError)
    let framer = try? context?.pipeline.syncOperations.context(handlerType: NIOHTTP2Handler.self)
    framer?.writeAndFlush(NIOAny(frame), promise: nil)
  }
}
