internal import BinaryCodec
internal import ClientServices

/// Implements `grpc.health.v1.Health`. The node reports SERVING if it has a leader and has finished
/// replaying its log after startup.
enum HealthService {
  private enum ServingStatus: UInt64 {
    case serving = 1, notServing, unknownService

    var message: [UInt8] {
      var writer = ProtobufWriter()
      writer.write(1, rawValue)
      return writer.bytes
    }
  }

  private struct Request: RequestMessage {
    /// The service to check, or empty for the whole server.
    var service = ""

    mutating func decodeField(_ field: ProtobufReader.Field) throws(GRPCStatus) {
      if field.number == 1 { service = try field.text() }
    }

    func fetchState(_ context: EtcdCallContext, _ completion: @escaping (ServingStatus) -> Void) {
      guard service.isEmpty || context.server.statistics.contains(where: { $0.service == service })
      else { return completion(.unknownService) }
      // A completed fetch proves that the replica thread is running, so `node.leader` is up to
      // date.
      context.node.fetchSummary { result in
        guard !context.request.isEnded else { return }
        guard case .success = result, context.node.leader != nil,
          !context.server.services.isReplayingLog
        else { return completion(.notServing) }
        completion(.serving)
      }
    }
  }

  static func check(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    try Request(message).fetchState(context) { state in
      guard state != .unknownService else {
        return completion(.failure(GRPCStatus(.notFound, "unknown service")))
      }
      completion(.success(state.message))
    }
  }

  /// Streams the current health state and each later change.
  static func watch(_ context: EtcdCallContext, _ message: Bytes) throws(GRPCStatus) {
    let request = try Request(message)
    func report(after last: ServingStatus?) {
      request.fetchState(context) { state in
        let next = {
          context.request.schedule(after: Limits.healthInterval) { report(after: state) }
        }
        if state == last { next() } else { context.output.send(state.message, onSent: next) }
      }
    }
    report(after: nil)
  }
}
